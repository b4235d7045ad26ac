//! Seeded: every run reads the same files. `PROPTEST_CASES` reads more.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::io::{self, Read as _};

use proptest::{
    collection::vec,
    prelude::*,
    sample::select,
    test_runner::{Config, RngSeed},
};
use tercet_money::{Currency, Money};
use tercet_spreadsheet::{
    Cell, Dates, Numbers, Problem, ROW_BYTES_MAX, Record, marked, marked_code, open, text,
};

/// Fragments that have a meaning to the parser.
#[rustfmt::skip]
const PIECES: [&[u8]; 30] = [
    b",", b";", b"\t", b"|", b"\"", b"'", b"=", b"\r", b"\n", b" ", b"\0", b"\xff\xfe", b"\xef\xbb\xbf", b"\xe2\x82",
    b"0", b"1", b"31", b"2026", b"99999999999999999999", b".", b"-", b"+", b"(", b")", b"E", b"/", b":", b"pm",
    b"jan", "€".as_bytes(),
];

fn seeded() -> Config {
    Config {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    }
}

/// The rows below the header `a`, `b`.
fn read(file: impl io::Read) -> Result<Vec<Vec<Vec<u8>>>, Problem> {
    let is_header = |it: &Record<'_>| Ok((it.cells == [b"a", b"b"]).then_some(it.number));
    let (header, mut records) = open(file, is_header, Problem::new("no header", "add one"))?;
    let mut rows = Vec::new();
    while let Some(record) = records.read()? {
        if record.number > header {
            rows.push(record.cells.iter().map(|it| it.to_vec()).collect());
        }
    }
    Ok(rows)
}

fn euro() -> Currency {
    Currency::parse("EUR").unwrap()
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn any_bytes_are_read_or_refused_with_their_position(pieces in vec(select(&PIECES[..]), 0..200), noise: Vec<u8>) {
        let _ = read(noise.as_slice());
        let file = [&b"a,b\n"[..], &pieces.concat(), &noise].concat();
        let (mut numbers, mut dates) = (Numbers::new(None, b','), Dates::new(None));
        let rows = read(file.as_slice());
        if let Err(problem) = &rows {
            prop_assert!(problem.what.starts_with("row ") && problem.what.contains(" is not in "), "{problem}");
        }
        for bytes in rows.iter().flatten().flatten() {
            let text = text::cell(bytes);
            let cell = Cell::new(7, "b", &text);
            let problems = [numbers.amount(cell, euro()).err(), numbers.count(cell).err(), dates.moment(cell).err()];
            for problem in problems.into_iter().flatten().map(|it| it.to_string()) {
                prop_assert!(problem.starts_with("row 7, column b: "), "{problem}");
                prop_assert!(!problem.contains(char::is_control), "{problem}");
            }
            prop_assert!(text::verbatim(bytes).len() <= 3 * bytes.len());
        }
    }

    #[test]
    fn written_cells_come_back_in_every_delimiter_and_encoding(
        rows in vec(["[a-z0-9,;|\"\t\r\n ü茶]{0,8}", "[a-z0-9,;|\"\n]{1,8}"], 0..8),
        delimiter in select(&b",;\t|"[..]),
        is_utf16: bool,
    ) {
        let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
        writer.write_record(["a", "b"]).unwrap();
        for row in &rows {
            writer.write_record(row).unwrap();
        }
        let mut file = writer.into_inner().unwrap();
        if is_utf16 {
            file = format!("\u{feff}{}", String::from_utf8(file).unwrap()).encode_utf16().flat_map(u16::to_le_bytes).collect();
        }
        let expected: Vec<_> = rows.into_iter().map(|row| row.map(String::into_bytes).to_vec()).collect();
        prop_assert_eq!(read(file.as_slice()).unwrap(), expected);
    }

    #[test]
    fn amounts_keep_their_value_in_both_notations(minor in -999_999_999_999_i64..999_999_999_999, has_comma: bool) {
        let money = Money { minor, currency: euro() };
        let text = money.decimal().replace('.', if has_comma { "," } else { "." });
        prop_assert_eq!(Numbers::new(None, b';').amount(Cell::new(1, "b", &text), euro()).unwrap(), money);
    }

    #[test]
    fn marked_text_is_no_formula_and_comes_back(text in "[=+@'\" ;a–’-]{0,12}", code in "[0-9a-zA-Z._-]{1,8}") {
        let written = marked(text.trim());
        for part in written.split(';') {
            prop_assert!(!part.trim_start_matches(['"', ' ']).starts_with(['=', '+', '-', '@']), "{written}");
        }
        prop_assert_eq!(text::verbatim(written.as_bytes()), text.trim());
        let written = marked_code(&code);
        prop_assert!(written.starts_with(|it: char| it == '\'' || it.is_ascii_alphabetic()));
        prop_assert_eq!(text::cell(written.as_bytes()), code);
    }
}

#[test]
fn endless_row_is_refused_at_the_limit() {
    for (byte, start) in [(b'x', "a,b\n\""), (b',', "a,b\n")] {
        let mut endless = start.as_bytes().chain(io::repeat(byte)).take(u64::MAX);
        let problem = read(&mut endless).unwrap_err().to_string();
        assert!(
            problem.starts_with("row 2 has more than 1 MiB"),
            "{problem}"
        );
        assert!(u64::MAX - endless.limit() < 2 * ROW_BYTES_MAX as u64);
    }
}

#[test]
fn counts_follow_the_notation_of_the_amounts() {
    let count = |amount, text| {
        let mut numbers = Numbers::new(None, b';');
        numbers.observe(Cell::new(1, "price", amount));
        numbers.count(Cell::new(2, "stock", text)).ok()
    };
    assert_eq!(count("8,90", "1.000"), Some(1_000));
    assert_eq!(count("8.90", "1.000"), Some(1));
    assert_eq!(count("8", "1.000"), None);
    assert_eq!(count("8", "1,200"), Some(1_200));
    assert_eq!(count("8", "10.0"), Some(10));
    assert_eq!(count("8", "0"), Some(0));
    assert_eq!(count("8", "-30"), Some(-30));
    assert_eq!(count("8.90", "2.5"), None);
    assert_eq!(count("8.90", "3 boxes"), None);
}
