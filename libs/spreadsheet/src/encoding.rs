//! Files that are not Unicode. Excel saves CSV in the code page of its country, and the file does not say which.

use std::str::FromStr;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{EUC_KR, GBK, REPLACEMENT, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

use crate::{Problem, amount::Written, text};

/// Of the text after the first cell that is not UTF-8.
const SAMPLE_BYTES_MAX: usize = 16 * 1024;
const SHOWN_CHARACTERS_MAX: usize = 40;
const REMEDY: &str = "name its encoding with --encoding, or save it as CSV UTF-8";
/// In Windows-1252: `€`, `’`, `–`, a no-break space, `£` and `¥`.
const SIGNS: [u8; 6] = [0x80, 0x92, 0x96, 0xa0, 0xa3, 0xa5];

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
            let remedy = "use a name such as windows-1250, windows-1251, windows-1252, macintosh or utf-8";
            Problem::new(format!("{name:?} is not an encoding"), remedy)
        })
    }
}

/// Decodes the cells that are not UTF-8. The others pass, so files in both forms may be appended to each other.
#[derive(Debug, Default)]
pub(crate) struct Fallback {
    named: Option<Encoding>,
    /// With the sentence that says so.
    guess: Option<(&'static encoding_rs::Encoding, String)>,
}

impl Fallback {
    pub(crate) fn new(named: Option<Encoding>) -> Self {
        Self { named, guess: None }
    }

    pub(crate) fn note(&self) -> Option<&str> {
        self.guess.as_ref().map(|(_, note)| note.as_str())
    }

    /// Whether the cell can stay as it is. A short word in an Asian encoding may be valid UTF-8 by chance.
    pub(crate) fn passes(&self, cell: &[u8]) -> bool {
        let is_asian = self
            .guess
            .as_ref()
            .is_some_and(|(it, _)| !it.is_single_byte());
        cell.is_ascii() || (!is_asian && str::from_utf8(cell).is_ok())
    }

    /// `rest` is the cell's row and what is known of the text after it.
    pub(crate) fn decode(
        &mut self,
        row: usize,
        cell: &[u8],
        rest: [&[u8]; 2],
    ) -> Result<String, Problem> {
        let encoding = match (self.named, &self.guess) {
            (Some(Encoding(named)), _) => named,
            (None, Some((guess, _))) => guess,
            // It says nothing about the language, and a guess would make `Ł8.90` of `£8.90`.
            (None, None) if is_western_amount(cell) => WINDOWS_1252,
            (None, None) => guess_by_sign(cell, rest).unwrap_or_else(|| guess(rest)),
        };
        let Some(text) = encoding.decode_without_bom_handling_and_without_replacement(cell) else {
            return Err(Problem::new(
                format!("row {row} is not in {}", encoding.name()),
                REMEDY,
            ));
        };
        if self.named.is_none() && self.guess.is_none() && !is_western_amount(cell) {
            let (name, shown) = (encoding.name(), text.chars().take(SHOWN_CHARACTERS_MAX));
            let shown: String = shown.collect();
            let note = format!(
                "not UTF-8, so it is read as {name}, and row {row} has {shown:?}; if that looks wrong, {REMEDY}"
            );
            self.guess = Some((encoding, note));
        }
        Ok(text.into_owned())
    }
}

/// Only ASCII and [`SIGNS`], and no letters but those of a currency.
fn is_western_amount(cell: &[u8]) -> bool {
    cell.iter().all(|it| it.is_ascii() || SIGNS.contains(it))
        && (!cell.iter().any(u8::is_ascii_alphabetic) || has_currency(cell, WINDOWS_1252))
}

fn has_currency(cell: &[u8], encoding: &'static encoding_rs::Encoding) -> bool {
    let decoded = encoding.decode_without_bom_handling(cell).0;
    Written::split(&text::cell(decoded.as_bytes())).is_in_any_currency()
}

/// For a list with English names and prices such as `1 250р.`: one sign is too little to detect a language.
fn guess_by_sign(cell: &[u8], rest: [&[u8]; 2]) -> Option<&'static encoding_rs::Encoding> {
    let code_pages = [
        WINDOWS_1251,
        WINDOWS_1252,
        WINDOWS_1250,
        SHIFT_JIS,
        EUC_KR,
        GBK,
    ];
    let found = code_pages.into_iter().find(|it| has_currency(cell, it))?;
    let mut sample = rest.into_iter().flatten().take(SAMPLE_BYTES_MAX);
    let has_only_signs = sample.all(|it| it.is_ascii() || SIGNS.contains(it) || cell.contains(it));
    has_only_signs.then_some(found)
}

fn guess([row, following]: [&[u8]; 2]) -> &'static encoding_rs::Encoding {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let lines = following.split_inclusive(|byte| *byte == b'\n');
    let lines = lines.filter(|line| line.ends_with(b"\n") && str::from_utf8(line).is_err());
    let mut fed = 0;
    for line in [row, b"\n"].into_iter().chain(lines) {
        detector.feed(line, false);
        fed += line.len();
        if fed > SAMPLE_BYTES_MAX {
            break;
        }
    }
    detector.guess(None, Utf8Detection::Deny)
}

#[cfg(test)]
mod tests {
    use encoding_rs::{WINDOWS_1253, WINDOWS_1254};

    use super::*;
    use crate::Record;

    fn read(file: &[u8], encoding: Option<&str>) -> Result<(Vec<String>, Vec<String>), Problem> {
        let is_header =
            |it: &Record<'_>| Ok((it.cells == [b"sku".as_slice(), b"name"]).then_some(()));
        let (named, missing) = (encoding.map(|it| it.parse().unwrap()), Problem::new("", ""));
        let ((), mut records) = crate::open_as(file, named, is_header, missing)?;
        let mut names = Vec::new();
        while let Some(record) = records.read()? {
            names.push(text::verbatim(record.cells[1]));
        }
        Ok((names.split_off(1), records.notes()))
    }

    fn saved(encoding: &'static encoding_rs::Encoding, names: &[&str]) -> Vec<u8> {
        let text = format!("sku;name\r\nA;{}\r\n", names.join("\r\nA;"));
        encoding.encode(&text).0.into_owned()
    }

    #[test]
    fn code_page_is_detected_and_named() {
        for (encoding, names) in [
            (WINDOWS_1250, ["Łyżka", "Kubek żółty", "Dzbanek mały"]),
            (WINDOWS_1250, ["Lžička", "Hrnek červený", "Čajová konvice"]),
            (WINDOWS_1251, ["Ложка", "Кружка жёлтая", "Зелёный чай"]),
            (WINDOWS_1254, ["Kaşık", "Çay bardağı", "Yeşil çay"]),
            (WINDOWS_1253, ["Κουτάλι", "Πράσινο τσάι", "Κούπα"]),
            (WINDOWS_1252, ["Grüner Tee", "Teelöffel", "Große Kanne"]),
            (WINDOWS_1252, ["Cuillère", "Thé vert", "Théière à café"]),
            (WINDOWS_1252, ["Té verde", "Taza pequeña", "Azúcar"]),
            (SHIFT_JIS, ["緑茶のセット", "湯のみ", "スプーン"]),
            (
                GBK,
                [
                    "我们的中国绿茶，一个大礼盒",
                    "这是一个白色的陶瓷茶杯",
                    "联通",
                ],
            ),
        ] {
            let (read, notes) = read(&saved(encoding, &names), None).unwrap();
            assert_eq!(read, names);
            assert!(
                notes[0].contains(encoding.name()) && notes[0].contains(names[0]),
                "{notes:?}"
            );
        }
    }

    #[test]
    fn text_after_the_first_mebibyte_is_detected_too() {
        let mut names = vec!["a plain name, to fill the file"; 40_000];
        names.extend(["Зелёный чай", "Ложка"]);
        assert_eq!(read(&saved(WINDOWS_1251, &names), None).unwrap().0, names);
    }

    #[test]
    fn unicode_and_currency_signs_need_no_note() {
        for (file, name) in [
            (saved(encoding_rs::UTF_8, &["Łyżka"]), "Łyżka"),
            (saved(WINDOWS_1252, &["£8.90"]), "£8.90"),
        ] {
            assert_eq!(read(&file, None).unwrap(), (vec![name.to_owned()], vec![]));
        }
    }

    #[test]
    fn amount_with_a_latin_currency_chooses_no_code_page() {
        for amount in ["8,90\u{a0}EUR", "89\u{a0}kr", "1’250 CHF"] {
            let mut names = vec![amount];
            names.extend(["a plain name, to fill the sample"; 1_000]);
            names.extend(["Cuillère", "Thé vert", "Théière à café"]);
            let (read, _) = read(&saved(WINDOWS_1252, &names), None).unwrap();
            assert_eq!(read.last().unwrap(), "Théière à café", "{amount}");
        }
    }

    #[test]
    fn named_encoding_is_used_or_refused() {
        let file = saved(WINDOWS_1250, &["Łyżka"]);
        for (name, expected) in [
            ("1250", "Łyżka"),
            ("CP-1250", "Łyżka"),
            ("windows-1252", "£y¿ka"),
        ] {
            assert_eq!(
                read(&file, Some(name)).unwrap(),
                (vec![expected.to_owned()], vec![])
            );
        }
        assert_eq!(
            read(&file, Some("utf-8")).unwrap_err().what,
            "row 2 is not in UTF-8"
        );
        assert!("polish".parse::<Encoding>().is_err());
    }
}
