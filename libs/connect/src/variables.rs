//! Environment variables, and the files that they name.

use std::{collections::BTreeMap, fmt, io::Read as _, path::PathBuf, str::FromStr};

/// Twenty times a system's bundle of CA certificates.
const FILE_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// A variable that cannot be used. It never contains a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{variable}: {problem}")]
pub struct Invalid {
    variable: String,
    problem: String,
}

impl Invalid {
    /// `problem` says what is wrong with `variable`, and what to do.
    pub fn new(variable: &str, problem: impl fmt::Display) -> Self {
        Self {
            variable: variable.to_owned(),
            problem: problem.to_string(),
        }
    }
}

/// A copy of the environment. An empty variable counts as not set.
#[derive(Clone, Default)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    /// Those of this process.
    pub fn from_env() -> Self {
        std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect()
    }

    /// With this value in place of the variable's, if there is one: for a setting that is also a flag.
    #[must_use]
    pub fn with(mut self, name: &str, value: Option<&str>) -> Self {
        if let Some(value) = value {
            self.0.insert(name.to_owned(), value.to_owned());
        }
        self
    }

    /// The value, without white space and quotes around it.
    pub fn get(&self, name: &str) -> Option<&str> {
        let value = unquote(self.0.get(name)?);
        (!value.is_empty()).then_some(value)
    }

    /// The value as a `T`.
    pub fn parse<T: FromStr<Err: fmt::Display>>(&self, name: &str) -> Result<Option<T>, Invalid> {
        let parse = |value: &str| {
            let invalid = |error| Invalid::new(name, format!("{value:?} is not valid: {error}"));
            value.parse().map_err(invalid)
        };
        self.get(name).map(parse).transpose()
    }

    /// The one of `choices` that is the value, in any case.
    pub fn choice<'a>(&self, name: &str, choices: &[&'a str]) -> Result<Option<&'a str>, Invalid> {
        let find = |value: &str| {
            let found = choices.iter().find(|it| it.eq_ignore_ascii_case(value));
            let problem = || format!("{value:?} is not one of {}", choices.join(", "));
            found.copied().ok_or_else(|| Invalid::new(name, problem()))
        };
        self.get(name).map(find).transpose()
    }

    /// The value as a boolean.
    pub fn flag(&self, name: &str) -> Result<Option<bool>, Invalid> {
        let value = self.choice(name, &["true", "false", "yes", "no", "on", "off", "1", "0"])?;
        Ok(value.map(|it| matches!(it, "true" | "yes" | "on" | "1")))
    }

    /// The file that the variable names.
    pub fn file(&self, name: &str) -> Option<File> {
        Some(File {
            variable: name.to_owned(),
            path: self.get(name)?.into(),
        })
    }

    /// Two files that are of use only together, such as a certificate and its key.
    pub fn file_pair(&self, first: &str, second: &str) -> Result<Option<[File; 2]>, Invalid> {
        let missing = |name, other| Invalid::new(name, format!("is missing; {other} needs it"));
        match (self.file(first), self.file(second)) {
            (Some(first), Some(second)) => Ok(Some([first, second])),
            (None, None) => Ok(None),
            (Some(_), None) => Err(missing(second, first)),
            (None, Some(_)) => Err(missing(first, second)),
        }
    }

    /// The file `{name}_FILE`, unless `name` itself is set.
    pub fn secret_file(&self, name: &str) -> Option<File> {
        let file = self.file(&format!("{name}_FILE"));
        file.filter(|_| self.get(name).is_none())
    }

    /// The value of `name`, or the present content of the file `{name}_FILE`.
    pub fn read_secret(&self, name: &str) -> Result<Option<String>, Invalid> {
        match self.secret_file(name) {
            Some(file) => file.read_text().map(Some),
            None => Ok(self.get(name).map(str::to_owned)),
        }
    }
}

impl<N: Into<String>, V: Into<String>> FromIterator<(N, V)> for Variables {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(pairs: I) -> Self {
        Self(
            pairs
                .into_iter()
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }
}

/// The names only: values may be secrets.
impl fmt::Debug for Variables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

/// Removes white space, and the quotes that `docker run --env-file` keeps.
pub(crate) fn unquote(value: &str) -> &str {
    let mut value = value.trim();
    while let Some(inner) = ['"', '\'']
        .into_iter()
        .find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote))
    {
        value = inner.trim();
    }
    value
}

/// A file that a variable names.
#[derive(Debug, Clone)]
pub struct File {
    pub(crate) variable: String,
    path: PathBuf,
}

impl File {
    /// Its text, without a byte order mark and white space around it. An empty file is an error: it is usually
    /// being written.
    pub fn read_text(&self) -> Result<String, Invalid> {
        if self.path.to_string_lossy().contains("-----BEGIN") {
            return Err(Invalid::new(
                &self.variable,
                "must be the path of a file, not its content",
            ));
        }
        let mut bytes = Vec::new();
        let length = std::fs::File::open(&self.path)
            .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(|error| {
                Invalid::new(
                    &self.variable,
                    format!("cannot read {}: {error}", self.path.display()),
                )
            })?;
        if length as u64 > FILE_BYTES_MAX {
            return Err(self.invalid("is larger than 4 MiB"));
        }
        let text = str::from_utf8(&bytes)
            .map_err(|_| self.invalid("is not UTF-8 text; certificates and keys must be PEM"))?;
        match text.trim_start_matches('\u{feff}').trim() {
            "" => Err(self.invalid("is empty")),
            text => Ok(text.to_owned()),
        }
    }

    /// An error that names the variable and the file, followed by `problem`.
    pub fn invalid(&self, problem: impl fmt::Display) -> Invalid {
        Invalid::new(&self.variable, format!("{} {problem}", self.path.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(value: &str) -> Variables {
        Variables::from_iter([("X", value)])
    }

    #[test]
    fn white_space_and_quotes_around_a_value_are_removed() {
        for typed in ["a b", " a b\r\n", "\"a b\"", "'a b' ", "\" a b \""] {
            assert_eq!(with(typed).get("X"), Some("a b"), "{typed:?}");
        }
        for kept in ["\"a", "a'", "\"a'", "\""] {
            assert_eq!(with(kept).get("X"), Some(kept));
        }
        assert_eq!(with("\"\"").get("X"), None);
    }

    #[test]
    fn booleans_are_read_in_their_usual_spellings() {
        for (yes, no) in [("1", "0"), ("True", "FALSE"), ("yes", "'no'")] {
            assert_eq!(with(yes).flag("X"), Ok(Some(true)));
            assert_eq!(with(no).flag("X"), Ok(Some(false)));
        }
        let error = with("maybe").flag("X").unwrap_err().to_string();
        assert!(
            error.starts_with("X: \"maybe\" is not one of true"),
            "{error}"
        );
    }

    #[test]
    fn key_in_place_of_its_path_is_not_printed() {
        let file = with("-----BEGIN PRIVATE KEY-----sesame").file("X").unwrap();
        let error = file.read_text().unwrap_err().to_string();
        assert_eq!(error, "X: must be the path of a file, not its content");
    }
}
