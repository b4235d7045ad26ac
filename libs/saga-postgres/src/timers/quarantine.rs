//! Sagas that cannot be run here: the row is corrupt, or was started by steps that this program does not
//! have, or the step after its delay fails. Each is flagged with the reason, alone, and continues once it can be run.

use std::time::Duration;

use sqlx::PgPool;
use tercet_crash_point::commit;
use tercet_error_chain::{chain, redact};
use tercet_saga::TIME_IS_UP;
use uuid::Uuid;

use crate::{
    error::Error,
    participants::OnCommit,
    registry::{Registry, Report},
    store::{self, CORRUPT_ROW, Retry, UNKNOWN_DEFINITION},
};

/// When a saga whose step failed is tried again.
pub(super) const RETRY_FAILED_AFTER: Duration = Duration::from_secs(5);
/// When a corrupt row is tried again.
const RETRY_AFTER: Duration = Duration::from_mins(5);

/// Flags the saga, and reports it if the reason is new.
pub(super) async fn quarantine(pool: &PgPool, registry: &Registry, saga_id: Uuid, why: &Error) {
    let (reason, retry) = match why {
        Error::UnknownDefinition { .. } => (UNKNOWN_DEFINITION, Retry::ByOtherRelease),
        Error::Local { .. } | Error::Panicked { .. } => {
            (TIME_IS_UP, Retry::After(RETRY_FAILED_AFTER))
        }
        _ if why.needs_other_release() => (CORRUPT_ROW, Retry::ByOtherRelease),
        _ => (CORRUPT_ROW, Retry::After(RETRY_AFTER)),
    };
    let detail = match why {
        Error::Local { .. } => redact(&chain(why)),
        _ => chain(why),
    };
    let flagged = async {
        let mut tx = pool.begin().await?;
        let flag = async {
            let flag = store::flag_quarantined(&mut tx, saga_id, reason, &detail, retry);
            let Some(stuck) = flag.await? else {
                return Ok(None);
            };
            // Any version of its kind can report it.
            let kind = registry
                .kinds()
                .find(|kind| kind.definition().kind == stuck.kind);
            let Some(kind) = kind else {
                return Ok(Some(OnCommit::default()));
            };
            let report = kind.report(&mut tx, &Report::Stuck(stuck)).await.map(Some);
            report.map_err(|source| Error::Local { saga_id, source })
        };
        let flagged = flag.await;
        commit("saga.set_aside", tx, flagged).await
    };
    match flagged.await {
        Ok(Some(on_commit)) => {
            tracing::error!(
                tercet.saga.id = %saga_id,
                error = detail,
                "saga quarantined: {reason}"
            );
            on_commit.run();
        }
        Ok(None) => {}
        Err(error) => {
            tracing::warn!(
                tercet.saga.id = %saga_id,
                error = %chain(&error),
                "cannot quarantine saga"
            );
        }
    }
}
