//! Finds the header, and with it the delimiter.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Cursor, Read},
};

#[cfg(feature = "workbooks")]
use crate::workbook::sheet;
use crate::{Encoding, Problem, ROW_BYTES_MAX, Record, Records, text};

const DELIMITERS: [u8; 4] = *b",;\t|";

/// The header must be within so many rows, and within the first [`ROW_BYTES_MAX`] bytes.
pub const HEADER_ROW_MAX: usize = 100;

/// Returns the first header of `file`, and all its records from the first row on. A `sep=` row is not needed.
///
/// `parse` returns nothing for a record that is not a header, and a problem for one that lacks columns. That problem
/// is returned if no complete header follows, and `missing` if there is nothing like a header.
///
/// With the feature `workbooks`, `file` may be an .xlsx workbook in which one sheet has a header.
pub fn open<H, R: Read>(
    file: R,
    parse: impl Fn(&Record<'_>) -> Result<Option<H>, Problem>,
    missing: Problem,
) -> Result<(H, Records<impl BufRead>), Problem> {
    open_as(file, None, parse, missing)
}

/// As [`open`]. Text that is not Unicode is in `encoding`; without one it is refused.
pub fn open_as<H, R: Read>(
    mut file: R,
    encoding: Option<Encoding>,
    parse: impl Fn(&Record<'_>) -> Result<Option<H>, Problem>,
    missing: Problem,
) -> Result<(H, Records<impl BufRead>), Problem> {
    let signature = text::read_start(&mut file, 4)?;
    let is_workbook = signature == b"PK\x03\x04";
    let file = Cursor::new(signature).chain(file);
    let (source, sheet_notes, encoding) = if is_workbook {
        let find_header = |start: &[u8]| find(start, &parse, missing.clone()).map(drop);
        let (csv, notes) = sheet(file, find_header, &missing)?;
        (Source::Sheet(csv), notes, None)
    } else {
        (Source::Text(file), Vec::new(), encoding)
    };
    let (mut file, known) = text::decode(source, encoding)?;
    let start = text::read_start(&mut file, ROW_BYTES_MAX as u64)?;
    if start.trim_ascii().is_empty() {
        return Err(Problem::new(
            "the file is empty",
            "save or download it again",
        ));
    }
    let (header, delimiter) = find(&start, parse, missing)?;
    let mut records = Records::new(Cursor::new(start).chain(BufReader::new(file)), delimiter);
    records.known = known;
    records.sheet_notes = sheet_notes;
    Ok((header, records))
}

enum Source<R> {
    Text(R),
    /// As CSV.
    Sheet(File),
}

impl<R: Read> Read for Source<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Text(file) => file.read(buffer),
            Self::Sheet(file) => file.read(buffer),
        }
    }
}

#[cfg(not(feature = "workbooks"))]
fn sheet(
    _: impl Read,
    _: impl Fn(&[u8]) -> Result<(), Problem>,
    _: &Problem,
) -> Result<(File, Vec<String>), Problem> {
    let what = "it is a workbook or a ZIP archive, and this program was built without the feature workbooks";
    Err(Problem::new(what, "save the sheet as CSV"))
}

fn find<H>(
    start: &[u8],
    parse: impl Fn(&Record<'_>) -> Result<Option<H>, Problem>,
    mut problem: Problem,
) -> Result<(H, u8), Problem> {
    for delimiter in DELIMITERS {
        let mut records = Records::new(start, delimiter);
        loop {
            let record = match records.read() {
                Ok(Some(record)) if record.number <= HEADER_ROW_MAX => record,
                Err(unreadable) => {
                    // Any other problem may come from a wrong delimiter.
                    if unreadable == records.known.refusal(records.number) {
                        problem = unreadable;
                    }
                    break;
                }
                Ok(_) => break,
            };
            match parse(&record) {
                Ok(Some(header)) => return Ok((header, delimiter)),
                Ok(None) => {}
                // A summary above the table may have some of its columns.
                Err(incomplete) => problem = incomplete,
            }
        }
    }
    Err(problem)
}
