//! The `tercet` command that does the same as a page. Whatever a value contains, a shell reads it as one word.

use std::fmt;

#[derive(Debug, Clone, Default)]
pub(crate) struct Command {
    name: &'static str,
    arguments: Vec<String>,
    options: Vec<String>,
}

impl Command {
    /// `name` is what follows `tercet`, for example `saga show`.
    pub(crate) fn new(name: &'static str) -> Self {
        Self {
            name,
            ..Self::default()
        }
    }

    pub(crate) fn argument(mut self, value: &str) -> Self {
        self.arguments.push(quote(value));
        self
    }

    pub(crate) fn flag(mut self, name: &str) -> Self {
        self.options.push(format!("--{name}"));
        self
    }

    /// Left out if `value` is empty.
    pub(crate) fn option(mut self, name: &str, value: &str) -> Self {
        if !value.is_empty() {
            let separator = if value.starts_with('-') { '=' } else { ' ' };
            self.options
                .push(format!("--{name}{separator}{}", quote(value)));
        }
        self
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_like_option = |it: &String| {
            it.trim_start_matches('\'').starts_with('-') && it.parse::<i64>().is_err()
        };
        let words = if self.arguments.iter().any(is_like_option) {
            [&self.options[..], &["--".to_owned()], &self.arguments].concat()
        } else {
            [&self.arguments[..], &self.options].concat()
        };
        write!(f, "tercet {}", self.name)?;
        words.iter().try_for_each(|word| write!(f, " {word}"))
    }
}

/// A backslash goes outside the quotes, where fish reads it as other shells do. Control characters are replaced,
/// because a terminal acts on them when they are pasted.
fn quote(text: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.:/".contains(it);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    let text = text.replace(char::is_control, "\u{fffd}");
    let escape = |it: char| match it {
        '\'' | '\\' => format!("'\\{it}'"),
        _ => it.to_string(),
    };
    format!("'{}'", text.chars().map(escape).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_reads_each_value_as_one_word() {
        let texts = [
            "a b",
            "it's",
            "$(echo x)`echo y`",
            "a\\'; echo z #",
            "*",
            "\"!~",
        ];
        let command = texts
            .iter()
            .fold(Command::new("x"), |it, text| it.argument(text));
        let script = format!("tercet() {{ printf '%s\\n' \"$@\"; }}; {command}");
        let output = std::process::Command::new("sh")
            .args(["-c", &script])
            .output();
        let output = String::from_utf8(output.unwrap().stdout).unwrap();
        assert_eq!(output.lines().skip(1).collect::<Vec<_>>(), texts);
    }

    #[test]
    fn value_with_a_dash_is_not_an_option() {
        let adjust = |sku| {
            Command::new("stock adjust")
                .argument(sku)
                .argument("-2")
                .option("reason", "-\n")
        };
        assert_eq!(
            adjust("CUP").to_string(),
            "tercet stock adjust CUP -2 --reason='-\u{fffd}'"
        );
        assert_eq!(
            adjust("--help").to_string(),
            "tercet stock adjust --reason='-\u{fffd}' -- --help -2"
        );
    }
}
