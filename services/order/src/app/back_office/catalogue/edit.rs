//! Create, change, retire and restore products.
//!
//! All edits of a call take effect, each with its audit row, or none does. Orders never wait for them: they read
//! products without a lock.

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_crash_point::commit;

use crate::{
    app::App,
    domain::back_office::catalogue::{Edit, Edited, Refusal},
    error::Error,
    store::back_office::catalogue as store,
};

/// One result for each edit, or why nothing was written.
type Results = Result<Vec<Edited>, Refusal>;

impl App {
    /// `edits` name each SKU once.
    pub(crate) async fn edit_catalogue(
        &self,
        edits: Vec<Edit>,
        by: OperatorAction,
    ) -> Result<Results, Error> {
        self.run_to_completion(|app| async move {
            let mut tx = app.pool.begin().await?;
            let results = edit(&mut tx, edits, &by).await;
            commit("order.catalogue", tx, results).await
        })
        .await
    }

    /// The result that [`Self::edit_catalogue`] would have.
    pub(crate) async fn preview_edits(&self, edits: Vec<Edit>) -> Result<Results, Error> {
        self.run_to_completion(
            |app| async move { decide(&mut *app.pool.acquire().await?, edits).await },
        )
        .await
    }
}

async fn edit(
    conn: &mut PgConnection,
    edits: Vec<Edit>,
    by: &OperatorAction,
) -> Result<Results, Error> {
    store::lock_catalogue(conn).await?;
    let results = decide(conn, edits).await?;
    let changes = || results.iter().flatten().filter(|edited| edited.is_change());
    store::save(conn, changes().map(|edited| &edited.after).collect()).await?;
    let entries = changes().map(|edited| {
        let sku = edited.after.product.sku.as_str();
        (edited.action, sku, edited.describe())
    });
    by.record_all(conn, entries.collect()).await?;
    Ok(results)
}

async fn decide(conn: &mut PgConnection, edits: Vec<Edit>) -> Result<Results, Error> {
    let mut existing = store::find_entries(conn, edits.iter().map(Edit::sku).collect()).await?;
    let apply = |edit: Edit| {
        let before = existing.remove(edit.sku());
        edit.apply(before)
    };
    Ok(edits.into_iter().map(apply).collect())
}
