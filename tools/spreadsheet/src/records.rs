//! CSV records, numbered as a spreadsheet numbers its rows. The `csv` crate's own reader does not count empty
//! rows, and has no limit for a row's size.

use std::io::{self, BufRead};

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use crate::{Problem, encoding::Known};

/// A longer row is refused.
pub const ROW_BYTES_MAX: usize = 1 << 20;
/// The most cells of a row, as in Excel.
pub const COLUMNS_MAX: usize = 16_384;

/// The rows of a file, from [`open`](crate::open).
#[derive(Debug)]
pub struct Records<R> {
    text: R,
    delimiter: u8,
    reader: Reader,
    bytes: Vec<u8>,
    ends: Vec<usize>,
    pub(crate) number: usize,
    last_byte: Option<u8>,
    pub(crate) known: Known,
    pub(crate) sheet_notes: Vec<String>,
}

/// One row.
#[derive(Debug)]
#[non_exhaustive]
pub struct Record<'a> {
    /// Counted from one.
    pub number: usize,
    /// In UTF-8, but with their padding and marks: see [`text`](crate::text).
    pub cells: Vec<&'a [u8]>,
    /// Only a file's last row can be without.
    pub has_line_end: bool,
}

impl<R: BufRead> Records<R> {
    pub(crate) fn new(text: R, delimiter: u8) -> Self {
        Self {
            text,
            delimiter,
            reader: ReaderBuilder::new().delimiter(delimiter).build(),
            bytes: vec![0; ROW_BYTES_MAX],
            ends: vec![0; COLUMNS_MAX],
            number: 0,
            last_byte: None,
            known: Known::Nothing,
            sheet_notes: Vec::new(),
        }
    }

    /// The delimiter of the header.
    pub fn delimiter(&self) -> u8 {
        self.delimiter
    }

    /// What the file's author should know of how a workbook was read, such as its hidden cells.
    pub fn notes(&self) -> Vec<String> {
        self.sheet_notes.clone()
    }

    /// The next row that is not an empty line. After a problem, no more rows can be read.
    pub fn read(&mut self) -> Result<Option<Record<'_>>, Problem> {
        self.skip_empty_lines()?;
        self.number += 1;
        let (mut length, mut width) = (0, 0);
        loop {
            let input = self.text.fill_buf()?;
            let (result, read, written, ended) = self.reader.read_record(
                input,
                self.bytes.split_at_mut(length).1,
                self.ends.split_at_mut(width).1,
            );
            self.last_byte = input.split_at(read).0.last().copied();
            self.text.consume(read);
            length += written;
            width += ended;
            match result {
                ReadRecordResult::InputEmpty => {}
                ReadRecordResult::Record => break,
                ReadRecordResult::End => return Ok(None),
                ReadRecordResult::OutputFull | ReadRecordResult::OutputEndsFull => {
                    let what = format!(
                        "row {} has more than 1 MiB or {COLUMNS_MAX} cells",
                        self.number
                    );
                    return Err(Problem::new(
                        what,
                        "check it for a quote that is not closed",
                    ));
                }
            }
        }
        let mut start = 0;
        let ends = self.ends.iter().take(width);
        let cells = ends.map(|&end| {
            self.bytes
                .get(std::mem::replace(&mut start, end)..end)
                .unwrap_or_default()
        });
        let cells: Vec<&[u8]> = cells.collect();
        self.known.check(self.number, &cells)?;
        Ok(Some(Record {
            number: self.number,
            cells,
            has_line_end: self.last_byte.is_some(),
        }))
    }

    fn skip_empty_lines(&mut self) -> io::Result<()> {
        while let Some(&byte @ (b'\r' | b'\n')) = self.text.fill_buf()?.first() {
            let completes_crlf = self.last_byte.replace(byte) == Some(b'\r') && byte == b'\n';
            self.number += usize::from(!completes_crlf);
            self.text.consume(1);
        }
        Ok(())
    }
}
