//! Whether a service can work on its database: the check that it makes itself for `/readyz`.

use std::time::Duration;

use include_dir::File;
use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_connect::Variables;
use tercet_postgres_check::{Fault, Requirements, TRIAL_VARIABLE};
use tokio::time::sleep;

use super::{Check, Purpose};
use crate::{
    health::{bounded, database_error},
    models::model,
    schema,
};

/// It has about 25 round trips.
const TIMEOUT: Duration = Duration::from_secs(15);
const BRIEF_LOCK: Duration = Duration::from_secs(1);

/// The faults for the role of `connection`, or why they are not known.
pub(super) async fn faults(
    service: Service,
    mut connection: PgConnection,
) -> Result<Vec<Fault>, String> {
    let runs_trials = Variables::from_env().flag(TRIAL_VARIABLE);
    let runs_trials = runs_trials.map_err(|error| error.to_string())?;
    let requirements = Requirements::new(
        schema::files(service).filter_map(File::contents_utf8),
        model(service).all_trials(service.is_participant()),
    );
    let requirements = requirements.runs_trials(runs_trials.unwrap_or(true));
    let check = async {
        let faults = check_or_find_lock(&requirements, &mut connection).await;
        faults.map_err(|error| database_error(&error))
    };
    bounded(TIMEOUT, check).await
}

/// A lock on a whole table is a fault if the check meets it twice, because a migration takes such locks too.
async fn check_or_find_lock(
    requirements: &Requirements,
    connection: &mut PgConnection,
) -> sqlx::Result<Vec<Fault>> {
    if let Ok(faults) = requirements.check(connection).await {
        return Ok(faults);
    }
    sleep(BRIEF_LOCK).await;
    match requirements.check(connection).await {
        Err(error) => Ok(vec![
            requirements.table_lock(connection).await?.ok_or(error)?,
        ]),
        faults => faults,
    }
}

pub(super) fn checks(service: Service, faults: &Result<Vec<Fault>, String>) -> Vec<Check> {
    let (purpose, name) = (Purpose::Running, format!("{service} writes"));
    match faults {
        Ok(faults) if faults.is_empty() => {
            vec![Check::ok(
                purpose,
                name,
                "no fault in its tables, grants and sequences",
            )]
        }
        Ok(faults) => {
            let problem = |it: &Fault| Check::problem(purpose, &name, &it.what, &it.remedy);
            faults.iter().map(problem).collect()
        }
        Err(why) => {
            let found = format!("not checked: {why}");
            let remedy =
                "run this again; if a lock is the reason, tercet why ID shows who holds it";
            vec![Check::warning(purpose, name, found, remedy)]
        }
    }
}
