//! One short function per RPC: parse the request, call the use case, build the response.

use tercet_admin::{OperatorAction, accepts_restored, reason_with_override};
use tercet_contracts::inventory::v1::{
    self as pb, inventory_service_server::InventoryService, restock_service_server::RestockService,
};
use tercet_inventory_model::recovery::RECOVERY_METADATA;
use tercet_participant::protocol::command_ack;
use tonic::{Request, Response, Status, metadata::MetadataMap};

use super::{convert, status};
use crate::app::App;

/// The service's RPCs.
#[derive(Debug, Clone)]
pub(crate) struct Server {
    app: App,
}

impl Server {
    pub(crate) fn new(app: App) -> Self {
        Self { app }
    }
}

/// Refuses an operator's correction of SKUs that await the recovery, or adds its override to `reason`. The shelf already
/// lacks what was sold after the backup, and the recovery would subtract that a second time.
pub(super) async fn check_recovered(
    app: &App,
    metadata: &MetadataMap,
    skus: &[&str],
    reason: &mut String,
) -> Result<(), Status> {
    if accepts_restored(metadata) {
        *reason = reason_with_override(reason);
    } else if app.awaits_recovery(skus).await? {
        return Err(status::recovery_pending());
    }
    Ok(())
}

#[tonic::async_trait]
impl InventoryService for Server {
    async fn reserve_stock(
        &self,
        request: Request<pb::ReserveStockRequest>,
    ) -> Result<Response<pb::ReserveStockResponse>, Status> {
        let is_recovery = request.metadata().contains_key(RECOVERY_METADATA);
        let (key, command) = convert::reserve_stock(request)?;
        let ack = if is_recovery {
            self.app.reserve_lost_stock(key, command).await?
        } else if self.app.awaits_recovery(&command.basket.skus()).await? {
            return Err(status::recovery_pending());
        } else {
            self.app.reserve_stock(key, command).await?
        };
        let ack = Some(command_ack(ack.into()));
        Ok(Response::new(pb::ReserveStockResponse { ack }))
    }

    async fn commit_reservation(
        &self,
        request: Request<pb::CommitReservationRequest>,
    ) -> Result<Response<pb::CommitReservationResponse>, Status> {
        let (key, id) = convert::commit_reservation(&request)?;
        let ack = self.app.commit_reservation(key, id).await?;
        let ack = Some(command_ack(ack.into()));
        Ok(Response::new(pb::CommitReservationResponse { ack }))
    }

    async fn release_reservation(
        &self,
        request: Request<pb::ReleaseReservationRequest>,
    ) -> Result<Response<pb::ReleaseReservationResponse>, Status> {
        let (key, command) = convert::release_reservation(&request)?;
        let ack = self.app.release_reservation(key, command).await?;
        let ack = Some(command_ack(ack.into()));
        Ok(Response::new(pb::ReleaseReservationResponse { ack }))
    }

    async fn return_stock(
        &self,
        request: Request<pb::ReturnStockRequest>,
    ) -> Result<Response<pb::ReturnStockResponse>, Status> {
        let (key, command) = convert::return_stock(&request)?;
        let ack = self.app.return_stock(key, command).await?;
        let ack = Some(command_ack(ack.into()));
        Ok(Response::new(pb::ReturnStockResponse { ack }))
    }

    async fn get_reservation(
        &self,
        request: Request<pb::GetReservationRequest>,
    ) -> Result<Response<pb::GetReservationResponse>, Status> {
        let id = convert::get_reservation(request.get_ref())?;
        let reservation = self.app.get_reservation(id).await?;
        let reservation = Some(convert::reservation(reservation));
        Ok(Response::new(pb::GetReservationResponse { reservation }))
    }

    async fn get_stock(
        &self,
        request: Request<pb::GetStockRequest>,
    ) -> Result<Response<pb::GetStockResponse>, Status> {
        let sku = convert::get_stock(request.get_ref())?;
        let level = self.app.get_stock(sku).await?;
        let stock = Some(convert::stock(&level));
        Ok(Response::new(pb::GetStockResponse { stock }))
    }

    async fn list_stock(
        &self,
        request: Request<pb::ListStockRequest>,
    ) -> Result<Response<pb::ListStockResponse>, Status> {
        let (after, size) = convert::list_stock(request.get_ref())?;
        let (levels, more) = self.app.list_stock(after, size).await?;
        Ok(Response::new(convert::stock_page(&levels, more)))
    }

    async fn adjust_stock(
        &self,
        request: Request<pb::AdjustStockRequest>,
    ) -> Result<Response<pb::AdjustStockResponse>, Status> {
        let adjustment = convert::adjust_stock(request.get_ref())?;
        let mut by = OperatorAction::from_metadata(request.metadata())?.unwrap_or_default();
        // Only this copy gets the override, because a repeated adjustment must have the same reason.
        by.reason.clone_from(&adjustment.reason);
        // A delivery is right before and after the recovery, which may need it to end a shortage.
        if adjustment.delta.get() < 0 {
            let skus = [adjustment.sku.as_str()];
            check_recovered(&self.app, request.metadata(), &skus, &mut by.reason).await?;
        }
        let stock = self.app.adjust_stock(adjustment, Some(by)).await?;
        let stock = Some(convert::stock(&stock));
        Ok(Response::new(pb::AdjustStockResponse { stock }))
    }

    async fn shard_stock(
        &self,
        request: Request<pb::ShardStockRequest>,
    ) -> Result<Response<pb::ShardStockResponse>, Status> {
        let (sku, shards) = convert::shard_stock(request.get_ref())?;
        let by = OperatorAction::from_metadata(request.metadata())?.unwrap_or_default();
        let stock = self.app.shard_stock(sku, shards, by).await?;
        let stock = Some(convert::stock(&stock));
        Ok(Response::new(pb::ShardStockResponse { stock }))
    }
}

#[tonic::async_trait]
impl RestockService for Server {
    async fn restock_lines(
        &self,
        request: Request<pb::RestockLinesRequest>,
    ) -> Result<Response<pb::RestockLinesResponse>, Status> {
        let (key, command) = convert::restock_lines(request)?;
        let ack = self.app.restock_lines(key, command).await?;
        let ack = Some(command_ack(ack.into()));
        Ok(Response::new(pb::RestockLinesResponse { ack }))
    }
}
