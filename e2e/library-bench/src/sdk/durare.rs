//! The saga as a workflow of `durare`, whose transactional steps take effect exactly once, like the SDK's.

use std::{sync::Arc, time::Duration};

use durare::{DurableContext, DurableEngine, PostgresProvider, WorkflowOptions, params};
use durare_sqlx::postgres::PgPoolOptions;
use tercet_sdk::{Result, Uuid};

use super::work::{BOOK, STEPS, Work};

/// As many as the SDK and DBOS have. Steps and checkpoints share them, and one listens for notifications.
const POOL_SIZE: u32 = 20;

pub(super) struct Durare(DurableEngine);

impl Durare {
    pub(super) async fn start(work: Work, url: &str) -> Result<Self> {
        let pool = PgPoolOptions::new().max_connections(POOL_SIZE);
        // Without a schema, because migrating one leaves a connection with a `search_path` that lacks the steps' tables.
        let provider = PostgresProvider::from_pool(pool.connect(url).await?);
        let mut engine = DurableEngine::new_with_version(Arc::new(provider), "1").await?;
        engine.register("trip", move |context, (): ()| run_workflow(work, context));
        engine.launch().await?;
        Ok(Self(engine))
    }

    pub(super) async fn book_trip(&self, trip: Uuid) -> Result {
        let options = WorkflowOptions::with_id(trip);
        Ok(self.0.start("trip", (), options).await?.await?)
    }

    pub(super) async fn stop(self) -> Result {
        Ok(self.0.shutdown(Duration::from_secs(5)).await?)
    }
}

async fn run_workflow(work: Work, context: DurableContext) -> durare::Result<()> {
    for step in STEPS {
        let id = format!("{}:{step}", context.workflow_id());
        let transaction = context.transaction(step, move |tx| {
            let id = id.clone();
            Box::pin(async move {
                let (sql, accounts) = work.statement_and_accounts();
                for account in accounts {
                    tx.execute(sql, &params![account]).await?;
                }
                tx.execute(BOOK, &params![id]).await?;
                Ok(())
            })
        });
        transaction.await?;
    }
    Ok(())
}
