//! A service's two database URLs. With only one of them set, it would migrate one database and serve another.

use clap::{ArgMatches, Command, parser::ValueSource};
use tercet_connect::{Variables, postgres};

use crate::database::MigrateMode;

struct Setting {
    variable: String,
    is_set: bool,
    /// Whether it names another database than its default.
    is_elsewhere: bool,
}

/// The problem, if a default would be used beside such a URL. `command` has the defaults as they were declared.
pub(super) fn check(
    command: &Command,
    matches: &ArgMatches,
    variables: &Variables,
) -> Option<String> {
    if matches.subcommand().is_some() {
        return None;
    }
    let read = |id: &str| {
        let arg = command.get_arguments().find(|it| it.get_id() == id)?;
        let variable = arg.get_env()?.to_str()?.to_owned();
        let (url, default) = (
            matches.get_raw(id)?.next()?.to_str()?,
            arg.get_default_values().first()?.to_str()?,
        );
        Some(Setting {
            is_set: matches.value_source(id) != Some(ValueSource::DefaultValue)
                || variables.secret_file(&variable).is_some(),
            is_elsewhere: address(url) != address(default),
            variable,
        })
    };
    let (service, owner) = (read("database_url")?, read("migrate_url")?);
    let mode = *matches.try_get_one::<MigrateMode>("migrate").ok()??;
    let (unset, set, other_mode) = if !owner.is_set && mode != MigrateMode::Off {
        (owner, service, "off")
    } else if !service.is_set && mode != MigrateMode::Only {
        (service, owner, "only")
    } else {
        return None;
    };
    set.is_elsewhere.then(|| {
        format!(
            "{}: is missing, and its default is not the address of {}; set it, or use --migrate {other_mode}",
            unset.variable, set.variable
        )
    })
}

fn address(url: &str) -> Option<(String, u16, Option<String>)> {
    let options = postgres::options(url).ok()?;
    let host = options.get_host().replace("localhost", "127.0.0.1");
    let name = options.get_database().map(str::to_owned);
    Some((host, options.get_port(), name))
}
