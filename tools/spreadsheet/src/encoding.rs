//! Files that are not Unicode. Excel saves CSV in the code page of its country, and the file does not say which. A guess
//! would store wrong names, so the caller must name it.

use std::str::FromStr;

use encoding_rs::REPLACEMENT;

use crate::Problem;

/// A character encoding, parsed from its usual names: `windows-1250`, `cp1250`, `1250`, `latin2`, `shift_jis`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Encoding(pub(crate) &'static encoding_rs::Encoding);

impl FromStr for Encoding {
    type Err = Problem;

    fn from_str(name: &str) -> Result<Self, Problem> {
        let labels = [name.to_owned(), format!("cp{name}"), name.replace('-', "")];
        let found = labels
            .iter()
            .find_map(|it| encoding_rs::Encoding::for_label(it.as_bytes()));
        found.filter(|it| *it != REPLACEMENT).map(Self).ok_or_else(|| {
            let remedy = "use a name such as windows-1250, windows-1251, windows-1252, macintosh, shift_jis or utf-8";
            Problem::new(format!("{name:?} is not an encoding"), remedy)
        })
    }
}

/// What the bytes of a file have shown so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Known {
    /// All are ASCII.
    Nothing,
    /// It is UTF-8, by its byte order mark or by an earlier row.
    Utf8,
    /// It is decoded from another encoding, whose invalid bytes become U+FFFD.
    Decoded,
}

impl Known {
    /// Refuses a row that is not in the file's encoding.
    pub(crate) fn check(&mut self, row: usize, cells: &[&[u8]]) -> Result<(), Problem> {
        let is_valid = |cell: &&[u8]| {
            str::from_utf8(cell).is_ok_and(|text| {
                *self != Self::Decoded || !text.contains(char::REPLACEMENT_CHARACTER)
            })
        };
        if !cells.iter().all(is_valid) {
            return Err(self.refusal(row));
        }
        if *self == Self::Nothing && !cells.iter().all(|cell| cell.is_ascii()) {
            *self = Self::Utf8;
        }
        Ok(())
    }

    pub(crate) fn refusal(self, row: usize) -> Problem {
        let (what, remedy) = match self {
            Self::Nothing => (
                "is not in UTF-8",
                "save the file as CSV UTF-8, or name its encoding: in Western Europe and the Americas, Excel's is \
                 --encoding windows-1252",
            ),
            Self::Utf8 => (
                "is not in UTF-8, although the file begins so",
                "type that row again, and save the file as CSV UTF-8",
            ),
            Self::Decoded => (
                "has bytes that are invalid in the file's encoding",
                "check --encoding, or save the file as CSV UTF-8",
            ),
        };
        Problem::new(format!("row {row} {what}"), remedy)
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{SHIFT_JIS, UTF_8, WINDOWS_1250, WINDOWS_1252};

    use super::*;
    use crate::{Record, text};

    fn read(file: &[u8], encoding: Option<&str>) -> Result<Vec<String>, Problem> {
        let is_header = |row: &Record<'_>| Ok((row.cells[0] == b"sku").then_some(()));
        let named = encoding.map(|name| name.parse().unwrap());
        let ((), mut records) = crate::open_as(file, named, is_header, Problem::new("", ""))?;
        let mut names = Vec::new();
        while let Some(record) = records.read()? {
            names.push(text::verbatim(record.cells[1]));
        }
        Ok(names.split_off(1))
    }

    fn saved(encoding: &'static encoding_rs::Encoding, names: &[&str]) -> Vec<u8> {
        let text = format!("sku,name\r\nA,{}\r\n", names.join("\r\nA,"));
        encoding.encode(&text).0.into_owned()
    }

    #[test]
    fn code_page_is_refused_with_its_row_unless_it_is_named() {
        for (encoding, label, name) in [
            (WINDOWS_1250, "1250", "Łyżka"),
            (WINDOWS_1250, "CP-1250", "Łyżka"),
            (WINDOWS_1252, "windows-1252", "£8.90"),
            (SHIFT_JIS, "shift_jis", "湯のみ"),
        ] {
            let file = saved(encoding, &["Mug", name]);
            assert_eq!(read(&file, None), Err(Known::Nothing.refusal(3)));
            assert_eq!(read(&file, Some("utf-8")), Err(Known::Nothing.refusal(3)));
            assert_eq!(read(&file, Some(label)).unwrap(), ["Mug", name]);
        }
        assert!("polish".parse::<Encoding>().is_err());
    }

    #[test]
    fn title_and_row_after_the_first_mebibyte_are_refused_too() {
        assert_eq!(
            read(b"\nM\xe4rz\nsku,name\n", None),
            Err(Known::Nothing.refusal(2))
        );
        let mut names = vec!["a plain name, to fill the file"; 40_000];
        names.push("Thé");
        assert_eq!(
            read(&saved(WINDOWS_1252, &names), None),
            Err(Known::Nothing.refusal(40_002))
        );
    }

    #[test]
    fn bytes_that_the_encoding_lacks_are_refused() {
        let refusal = Err(Known::Decoded.refusal(3));
        let file = saved(WINDOWS_1252, &["Mug", "Café noir"]);
        assert_eq!(read(&file, Some("shift_jis")), refusal);
        let half_a_pair = "\u{feff}sku,name\nA,Mug\nA,"
            .encode_utf16()
            .chain([0xd800, 0x41]);
        let file: Vec<u8> = half_a_pair.flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(&file, None), refusal);
        // In UTF-8 that character was already there, and no option would bring the former one back.
        assert_eq!(
            read(&saved(UTF_8, &["\u{fffd}"]), None).unwrap(),
            ["\u{fffd}"]
        );
    }

    #[test]
    fn no_encoding_is_advised_for_a_file_that_begins_in_utf8() {
        for start in ["sku,name\nA,Thé\n", "\u{feff}sku,name\nA,Mug\n"] {
            let file = [start.as_bytes(), b"A,Caf\xe9\n"].concat();
            assert_eq!(read(&file, None), Err(Known::Utf8.refusal(3)));
        }
    }

    #[test]
    fn byte_order_mark_decides_before_the_name() {
        let file = [b"\xef\xbb\xbf".to_vec(), saved(UTF_8, &["Łyżka"])].concat();
        assert_eq!(read(&file, Some("windows-1252")).unwrap(), ["Łyżka"]);
    }

    #[test]
    fn utf16_without_a_byte_order_mark_must_be_named() {
        let units = "sku,name\nA,Łyżka".encode_utf16();
        let file: Vec<u8> = units.flat_map(u16::to_le_bytes).collect();
        let refusal = read(&file, None).unwrap_err().to_string();
        assert!(refusal.contains("--encoding utf-16le"), "{refusal}");
        assert_eq!(read(&file, Some("utf-16le")).unwrap(), ["Łyżka"]);
    }
}
