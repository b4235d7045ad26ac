//! The commands in groups, for `tercet --help`. clap lists them under one heading.

use std::fmt::Write as _;

use clap::Command;
use tercet_client::screen::wrap;

/// A command that is in none of them comes last.
#[rustfmt::skip]
const GROUPS: [(&str, &[&str]); 7] = [
    ("Try it", &["demo", "lab", "load", "serve", "broker"]),
    ("Run the shop", &["order", "product", "stock", "payment", "console"]),
    ("Find out what happened", &["why", "explain", "overview", "tail", "trace", "audit-log"]),
    ("Repair", &["saga", "bulk", "outbox", "inbox", "webhook", "recover"]),
    ("Check and maintain", &["doctor", "audit", "reconcile", "archive", "topic", "detach"]),
    ("Your own saga", &["new", "participant"]),
    ("Other", &["completions"]),
];
const NAME_COLUMNS: usize = 13;
const TEXT_COLUMNS: usize = 85;

pub(crate) fn with_groups(root: Command) -> Command {
    let (heading, literal) = (
        root.get_styles().get_header(),
        root.get_styles().get_literal(),
    );
    let mut commands: Vec<_> = root
        .get_subcommands()
        .filter(|it| !it.is_hide_set())
        .collect();
    let position = |command: &&Command| {
        let mut groups = GROUPS.iter().enumerate();
        let found = groups.find_map(|(group, (_, names))| {
            Some((
                group,
                names.iter().position(|it| *it == command.get_name())?,
            ))
        });
        found.unwrap_or((GROUPS.len() - 1, usize::MAX))
    };
    commands.sort_by_key(position);
    let mut list = String::new();
    for group in commands.chunk_by(|one, next| position(one).0 == position(next).0) {
        let title = group
            .first()
            .and_then(|it| GROUPS.get(position(it).0))
            .map_or("", |it| it.0);
        let _ = writeln!(list, "{heading}{title}:{heading:#}");
        for command in group {
            let about = wrap(
                &command
                    .get_about()
                    .map(ToString::to_string)
                    .unwrap_or_default(),
                TEXT_COLUMNS,
            );
            let (name, about) = (
                command.get_name(),
                about.join(&format!("\n  {:NAME_COLUMNS$}", "")),
            );
            let _ = writeln!(list, "  {literal}{name:NAME_COLUMNS$}{literal:#}{about}");
        }
        list.push('\n');
    }
    let options = format!("{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    root.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{options}"
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use tercet_client::settings::Arguments;

    use super::*;
    use crate::any_command::AnyCommand;

    #[test]
    fn every_command_is_listed_in_its_group() {
        let root = Arguments::<AnyCommand>::command();
        let help = with_groups(root.clone()).render_help().to_string();
        for name in root
            .get_subcommands()
            .filter(|it| !it.is_hide_set())
            .map(Command::get_name)
        {
            assert!(
                GROUPS.iter().any(|(_, names)| names.contains(&name)),
                "{name}"
            );
            assert!(help.contains(&format!("\n  {name} ")), "{name}: {help}");
        }
        assert!(
            help.contains("Repair:\n  saga ")
                && help.contains("--order-url")
                && help.contains("Exit codes"),
            "{help}"
        );
    }
}
