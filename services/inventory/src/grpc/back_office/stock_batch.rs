//! `StockBatchService` and `StockCountService`.

use tercet_admin::{OperatorAction, parse_batch};
use tercet_contracts::{
    catalogue::ON_HAND_MAX,
    inventory::v1::{
        self as pb, stock_batch_service_server::StockBatchService,
        stock_count_service_server::StockCountService,
    },
};
use tercet_grpc_status::FieldViolations;
use tercet_participant::protocol::bad_request;
use tonic::{Request, Response, Status, metadata::MetadataMap};

use crate::{
    app::App,
    domain::{
        Sku,
        back_office::count::{Count, Counted},
    },
    grpc::{convert, server::check_recovered},
};

#[derive(Debug, Clone)]
pub(crate) struct StockBatch(pub(crate) App);

impl StockBatch {
    async fn save(
        &self,
        metadata: &MetadataMap,
        counts: Vec<Count>,
        mut by: OperatorAction,
    ) -> Result<Vec<Counted>, Status> {
        let skus: Vec<&str> = counts.iter().map(|count| count.sku.as_str()).collect();
        check_recovered(&self.0, metadata, &skus, &mut by.reason).await?;
        Ok(self.0.count_stock(counts, by).await?)
    }
}

#[tonic::async_trait]
impl StockBatchService for StockBatch {
    async fn batch_get_stock(
        &self,
        request: Request<pb::BatchGetStockRequest>,
    ) -> Result<Response<pb::BatchGetStockResponse>, Status> {
        let mut violations = FieldViolations::default();
        let skus = parse_batch(
            &mut violations,
            "skus",
            &request.get_ref().skus,
            String::as_str,
            |violations, path, sku| violations.take(path, Sku::parse(sku)),
        );
        violations.into_result().map_err(bad_request)?;
        let levels = self.0.batch_get_stock(skus).await?;
        let stock = levels.iter().map(convert::stock).collect();
        Ok(Response::new(pb::BatchGetStockResponse { stock }))
    }

    async fn count_stock(
        &self,
        request: Request<pb::CountStockRequest>,
    ) -> Result<Response<pb::CountStockResponse>, Status> {
        let (metadata, request) = (request.metadata(), request.get_ref());
        let mut violations = FieldViolations::default();
        let counts = parse_batch(
            &mut violations,
            "counts",
            &request.counts,
            |row| &row.sku,
            |violations, path, row| count(violations, path, &row.sku, row.on_hand, None),
        );
        let by = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        violations.into_result().map_err(bad_request)?;
        let results = if request.validate_only {
            self.0.preview_counts(counts).await?
        } else {
            self.save(metadata, counts, by).await?
        };
        let results = results.iter().map(counted).collect();
        Ok(Response::new(pb::CountStockResponse { results }))
    }
}

#[tonic::async_trait]
impl StockCountService for StockBatch {
    async fn replace_counts(
        &self,
        request: Request<pb::ReplaceCountsRequest>,
    ) -> Result<Response<pb::ReplaceCountsResponse>, Status> {
        let (metadata, request) = (request.metadata(), request.get_ref());
        let mut violations = FieldViolations::default();
        let counts = parse_batch(
            &mut violations,
            "counts",
            &request.counts,
            |row| &row.sku,
            |violations, path, row| {
                count(
                    violations,
                    path,
                    &row.sku,
                    row.on_hand,
                    Some(row.expected_on_hand),
                )
            },
        );
        let by = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        violations.into_result().map_err(bad_request)?;
        let results = self.save(metadata, counts, by).await?;
        let results = results.iter().map(counted).collect();
        Ok(Response::new(pb::ReplaceCountsResponse { results }))
    }
}

fn count(
    violations: &mut FieldViolations,
    path: &str,
    sku: &str,
    on_hand: i64,
    expected: Option<i64>,
) -> Option<Count> {
    let sku = violations.take(format!("{path}.sku"), Sku::parse(sku));
    violations.check(
        (0..=ON_HAND_MAX).contains(&on_hand),
        format!("{path}.on_hand"),
        format!("must be 0 to {ON_HAND_MAX}"),
    );
    Some(Count {
        sku: sku?,
        on_hand,
        expected,
    })
}

fn counted(result: &Counted) -> pb::CountedStock {
    pb::CountedStock {
        sku: result.sku.to_string(),
        previous_on_hand: result.before,
        on_hand: result.after,
        adjustment_id: result
            .adjustment_id
            .map(|id| id.to_string())
            .unwrap_or_default(),
    }
}
