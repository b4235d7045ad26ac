//! Settings that were renamed. A deployment that has their former names keeps working.
//!
//! A flag's alias also names its former variable: the same prefix, and then the alias in upper snake case. So with
//! `#[arg(long = "new-name", alias = "old-name", env = "SHOP_NEW_NAME")]`, `SHOP_OLD_NAME` is read if `SHOP_NEW_NAME`
//! is not set. If the two differ, one of them would be ignored without notice, so that is an error.

use std::ffi::OsString;

use clap::{Arg, Command, Id};

/// The former names that one start of a program uses.
#[derive(Debug, Default)]
pub(super) struct FormerNames {
    used: Vec<Renamed>,
    conflicts: Vec<String>,
}

/// A setting that has a variable, under its present name and a former one.
#[derive(Debug)]
struct Renamed {
    id: Id,
    present: Name,
    former: Name,
}

#[derive(Debug)]
struct Name {
    /// With its dashes.
    flag: String,
    variable: String,
}

impl FormerNames {
    /// `read` returns the value of a variable. An empty variable counts as not set.
    pub(super) fn find(
        command: &Command,
        arguments: &[OsString],
        read: impl Fn(&str) -> Option<OsString>,
    ) -> Self {
        let value_of = |name: &Name| read(&name.variable).filter(|value| !value.is_empty());
        let mut found = Self::default();
        for setting in command.get_arguments().flat_map(Renamed::all_of) {
            let has_only_former_variable =
                match (value_of(&setting.present), value_of(&setting.former)) {
                    (Some(present), Some(former)) if present != former => {
                        found.conflicts.push(setting.conflict());
                        false
                    }
                    (None, Some(_)) => true,
                    _ => false,
                };
            // A flag overrides both variables.
            let is_used = setting.former.is_flag_in(arguments)
                || (has_only_former_variable && !setting.present.is_flag_in(arguments));
            if is_used {
                found.used.push(setting);
            }
        }
        found
    }

    /// One problem for each setting whose two variables differ.
    pub(super) fn conflicts(&self) -> &[String] {
        &self.conflicts
    }

    /// Makes the settings that are given under a former name read their former variable.
    pub(super) fn apply(&self, command: Command) -> Command {
        command.mut_args(|arg| {
            match self.used.iter().find(|setting| setting.id == *arg.get_id()) {
                // clap requires a static name, and a program parses its settings once.
                Some(setting) => arg.env(&*setting.former.variable.clone().leak()),
                None => arg,
            }
        })
    }

    /// Rewrites a problem with the names that the user wrote, because those are what they will search for.
    pub(super) fn reword(&self, problem: String) -> String {
        self.used.iter().fold(problem, |problem, setting| {
            problem
                .replace(&setting.present.variable, &setting.former.variable)
                .replace(&setting.present.flag, &setting.former.flag)
        })
    }
}

impl Renamed {
    fn all_of(arg: &Arg) -> Vec<Self> {
        let aliases = arg.get_aliases().unwrap_or_default();
        let renamed = aliases.into_iter().filter_map(|alias| Self::of(arg, alias));
        renamed.collect()
    }

    /// `None` if the argument has no variable that is named after its flag.
    fn of(arg: &Arg, alias: &str) -> Option<Self> {
        let long = arg.get_long()?;
        let variable = arg.get_env()?.to_str()?;
        let prefix = variable.strip_suffix(upper_snake_case(long).as_str())?;
        Some(Self {
            id: arg.get_id().clone(),
            present: Name::new(prefix, long),
            former: Name::new(prefix, alias),
        })
    }

    /// The values are left out, because they may be secrets.
    fn conflict(&self) -> String {
        let Name { flag, variable } = &self.present;
        let former = &self.former.variable;
        format!("{variable} ({flag}): differs from {former}, its former name; set only one of them")
    }
}

impl Name {
    fn new(prefix: &str, long: &str) -> Self {
        Self {
            flag: format!("--{long}"),
            variable: format!("{prefix}{}", upper_snake_case(long)),
        }
    }

    fn is_flag_in(&self, arguments: &[OsString]) -> bool {
        arguments.iter().any(|argument| {
            let argument = argument.to_string_lossy();
            argument.split('=').next() == Some(self.flag.as_str())
        })
    }
}

fn upper_snake_case(long: &str) -> String {
    long.to_ascii_uppercase().replace('-', "_")
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, Parser};

    use super::*;
    use crate::settings::{Stop, try_parse_from};

    #[derive(Debug, Parser)]
    struct Shop {
        #[arg(long, alias = "old-limit", env = "SHOP_NEW_LIMIT", default_value_t = 1)]
        new_limit: u8,
        /// Its former variable is one that every process has, so no test must change the environment.
        #[arg(long, alias = "path", env = "SHOP_FOLDERS")]
        shop_folders: Option<OsString>,
    }

    fn find(flags: &[&str], variables: &[(&str, &str)]) -> FormerNames {
        let arguments: Vec<OsString> = flags.iter().map(OsString::from).collect();
        FormerNames::find(&Shop::command(), &arguments, |wanted| {
            let found = variables.iter().find(|(name, _)| *name == wanted);
            found.map(|(_, value)| OsString::from(value))
        })
    }

    fn variable_of_the_limit(names: &FormerNames) -> String {
        let command = names.apply(Shop::command());
        let limit = command.get_arguments().next().unwrap();
        limit.get_env().unwrap().to_str().unwrap().to_owned()
    }

    fn problems(flag: &str, check: impl FnOnce(&Shop) -> Vec<String>) -> Vec<String> {
        match try_parse_from(["shop", flag], check) {
            Err(Stop::Wrong(wrong)) => wrong.problems().to_vec(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn former_variable_gives_the_value() {
        let shop: Shop = try_parse_from(["shop"], |_| Vec::new()).unwrap();
        assert_eq!(shop.shop_folders, std::env::var_os("PATH"));
    }

    #[test]
    fn former_variable_is_read_only_without_the_present_one() {
        let former = ("SHOP_OLD_LIMIT", "2");
        for (variables, expected) in [
            (vec![], "SHOP_NEW_LIMIT"),
            (vec![former], "SHOP_OLD_LIMIT"),
            (vec![former, ("SHOP_NEW_LIMIT", "")], "SHOP_OLD_LIMIT"),
            (vec![former, ("SHOP_NEW_LIMIT", "2")], "SHOP_NEW_LIMIT"),
        ] {
            let names = find(&[], &variables);
            assert_eq!(variable_of_the_limit(&names), expected, "{variables:?}");
            assert!(names.conflicts().is_empty(), "{variables:?}");
        }
    }

    #[test]
    fn different_values_are_an_error_that_names_both_variables() {
        let names = find(&[], &[("SHOP_OLD_LIMIT", "2"), ("SHOP_NEW_LIMIT", "3")]);
        let expected = "SHOP_NEW_LIMIT (--new-limit): differs from SHOP_OLD_LIMIT, its former name; \
                        set only one of them";
        assert_eq!(names.conflicts(), [expected]);
    }

    #[test]
    fn invalid_value_is_reported_under_the_name_that_was_used() {
        let former = problems("--old-limit=x", |_| Vec::new());
        assert!(former[0].starts_with("SHOP_OLD_LIMIT (--old-limit): "));
        let present = problems("--new-limit=x", |_| Vec::new());
        assert!(present[0].starts_with("SHOP_NEW_LIMIT (--new-limit): "));
    }

    #[test]
    fn check_of_all_settings_is_reported_under_the_former_name() {
        let check = |shop: &Shop| vec![format!("SHOP_NEW_LIMIT (--new-limit): {}", shop.new_limit)];
        let found = problems("--old-limit=7", check);
        assert_eq!(found, ["SHOP_OLD_LIMIT (--old-limit): 7"]);
    }

    #[test]
    fn present_flag_keeps_its_name_beside_the_former_variable() {
        let names = find(&["--new-limit", "x"], &[("SHOP_OLD_LIMIT", "2")]);
        assert_eq!(names.reword("--new-limit".to_owned()), "--new-limit");
    }

    #[test]
    fn help_shows_only_the_present_names() {
        let parsed = try_parse_from::<Shop>(["shop", "--old-limit=2", "--help"], |_| Vec::new());
        let Err(Stop::Shown(help)) = parsed else {
            panic!("{parsed:?}");
        };
        let help = help.to_string();
        assert!(help.contains("SHOP_NEW_LIMIT") && help.contains("SHOP_FOLDERS"));
        assert!(
            !help.contains("SHOP_OLD") && !help.contains("--old"),
            "{help}"
        );
    }
}
