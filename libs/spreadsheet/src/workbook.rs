//! An .xlsx workbook's sheet as CSV in a temporary file, so that one reader serves both.

use std::{
    fmt::Display,
    fs::File,
    io::{self, BufReader, BufWriter, Read, Seek as _, Write as _},
};

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Xlsx};
use zip::ZipArchive;

use crate::{COLUMNS_MAX, Problem, ROW_BYTES_MAX, text};

const MIB: u64 = 1 << 20;
const FILE_BYTES_MAX: u64 = 64 * MIB;
/// Of all parts when they are unpacked, and again of all sheets as CSV.
const CONTENT_BYTES_MAX: u64 = 512 * MIB;
/// Of the parts beside the sheets, which are held in memory: above all, the texts.
const SHARED_BYTES_MAX: u64 = 128 * MIB;
const REMEDY: &str = "save the sheet as CSV";

type Workbook = Xlsx<BufReader<File>>;

/// The only visible sheet whose start has a header. `find_header` fails with `missing` if there is nothing like one.
pub(crate) fn sheet(
    file: impl Read,
    find_header: impl Fn(&[u8]) -> Result<(), Problem>,
    missing: &Problem,
) -> Result<File, Problem> {
    let mut workbook = open(file)?;
    let sheets = workbook.sheets_metadata().iter();
    let sheets =
        sheets.filter(|it| it.typ == SheetType::WorkSheet && it.visible == SheetVisible::Visible);
    let names: Vec<String> = sheets.map(|it| it.name.clone()).collect();
    let (mut found, mut problem, mut budget) = (None, missing.clone(), CONTENT_BYTES_MAX);
    for name in names {
        let mut csv = to_csv(&mut workbook, &name, &mut budget)?;
        match (
            find_header(&text::read_start(&mut csv, ROW_BYTES_MAX as u64)?),
            &found,
        ) {
            (Ok(()), None) => found = Some((name, csv)),
            (Ok(()), Some((first, _))) => {
                let what = format!("the sheets {first:?} and {name:?} both have a header");
                return Err(Problem::new(what, "hide or delete one of them"));
            }
            (Err(incomplete), _) if problem == *missing => problem = incomplete,
            (Err(_), _) => {}
        }
    }
    let (_, mut csv) = found.ok_or(problem)?;
    csv.rewind()?;
    Ok(csv)
}

fn open(file: impl Read) -> Result<Workbook, Problem> {
    let mut copy = tempfile::tempfile()?;
    if io::copy(&mut file.take(FILE_BYTES_MAX + 1), &mut copy)? > FILE_BYTES_MAX {
        return Err(too_large("the workbook", FILE_BYTES_MAX));
    }
    // The sizes that an archive states may be wrong, so its parts are unpacked.
    let mut archive = ZipArchive::new(BufReader::new(&copy)).map_err(unreadable)?;
    let (mut all, mut shared) = (0, 0);
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(unreadable)?;
        let is_sheet = part.name_raw().starts_with(b"xl/worksheets/");
        let size = io::copy(&mut part.take(CONTENT_BYTES_MAX + 1 - all), &mut io::sink());
        let size = size.map_err(unreadable)?;
        all += size;
        shared += if is_sheet { 0 } else { size };
        if all > CONTENT_BYTES_MAX {
            return Err(too_large("the unpacked workbook", CONTENT_BYTES_MAX));
        } else if shared > SHARED_BYTES_MAX {
            return Err(too_large(
                "what the workbook has beside its sheets",
                SHARED_BYTES_MAX,
            ));
        }
    }
    copy.rewind()?;
    Xlsx::new(BufReader::new(copy)).map_err(unreadable)
}

/// Rows keep their numbers, and all have the same number of cells.
fn to_csv(workbook: &mut Workbook, name: &str, budget: &mut u64) -> Result<File, Problem> {
    let mut last_column = 0;
    for_each_cell(workbook, name, |(_, column), _| {
        last_column = last_column.max(column);
        Ok(())
    })?;
    if last_column as usize >= COLUMNS_MAX {
        return Err(unreadable("a row has too many cells"));
    }
    let mut file = tempfile::tempfile()?;
    let mut csv = BufWriter::new(&file);
    let mut write = |text: &str, times: u32| {
        let left = budget.checked_sub(text.len() as u64 * u64::from(times));
        *budget = left.ok_or_else(|| too_large("the text of the sheets", CONTENT_BYTES_MAX))?;
        Ok::<_, Problem>((0..times).try_for_each(|_| csv.write_all(text.as_bytes()))?)
    };
    let mut at: Option<(u32, u32)> = None;
    for_each_cell(workbook, name, |(row, column), value| {
        let (last_row, mut from) = at.unwrap_or_default();
        if at >= Some((row, column)) {
            return Err(unreadable("its cells are out of order"));
        } else if row > last_row {
            write(",", at.map_or(0, |_| last_column - from))?;
            write("\n", row - last_row)?;
            from = 0;
        }
        at = Some((row, column));
        write(",", column - from)?;
        write(&format!("\"{}\"", spell(value).replace('"', "\"\"")), 1)
    })?;
    write(",", at.map_or(0, |(_, column)| last_column - column))?;
    write("\n", 1)?;
    csv.flush()?;
    drop(csv);
    file.rewind()?;
    Ok(file)
}

fn for_each_cell(
    workbook: &mut Workbook,
    name: &str,
    mut each: impl FnMut((u32, u32), &DataRef<'_>) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let mut cells = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
    while let Some(cell) = cells.next_cell().map_err(unreadable)? {
        if *cell.get_value() != DataRef::Empty {
            each(cell.get_position(), cell.get_value())?;
        }
    }
    Ok(())
}

/// The stored value, not what its format shows.
fn spell(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Empty => String::new(),
        DataRef::Int(it) => it.to_string(),
        DataRef::Float(it) => number(*it),
        DataRef::Bool(it) => it.to_string(),
        DataRef::Error(it) => it.to_string(),
        DataRef::SharedString(it) => (*it).to_owned(),
        DataRef::String(it) | DataRef::DateTimeIso(it) | DataRef::DurationIso(it) => it.clone(),
        DataRef::DateTime(it) => match it.to_ymd_hms_milli() {
            (year, month, day, 0, 0, 0, 0) => format!("{year:04}-{month:02}-{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
            }
        },
    }
}

/// With the 15 digits that a spreadsheet keeps, and never like a number with a thousands separator.
fn number(value: f64) -> String {
    let kept: f64 = format!("{value:.14e}").parse().unwrap_or(value);
    match kept.to_string() {
        _ if kept.abs() >= 1e15 => format!("{kept:E}").replace('E', "E+"),
        text if text.split_once('.').is_some_and(|(_, it)| it.len() == 3) => text + "0",
        text => text,
    }
}

fn too_large(what: &str, bytes_max: u64) -> Problem {
    Problem::new(
        format!("{what} has more than {} MiB", bytes_max / MIB),
        REMEDY,
    )
}

fn unreadable(error: impl Display) -> Problem {
    Problem::new(
        format!("it is no .xlsx workbook, or a damaged one ({error})"),
        REMEDY,
    )
}

#[cfg(test)]
mod tests {
    use std::{fmt::Write as _, io::Cursor};

    use zip::{ZipWriter, write::SimpleFileOptions};

    use super::*;
    use crate::Record;

    const HEADER: &str = r#"<row r="2"><c r="A2" t="inlineStr"><is><t>sku</t></is></c></row>"#;

    fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        let mut add = |name: &str, xml: &str| {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(xml.as_bytes()).unwrap();
        };
        let (mut list, mut links) = (String::new(), String::new());
        let kinds = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
        for (at, (state, rows)) in sheets.iter().enumerate() {
            add(
                &format!("xl/worksheets/{at}.xml"),
                &format!("<worksheet><sheetData>{rows}</sheetData></worksheet>"),
            );
            write!(
                list,
                r#"<sheet name="S{at}" state="{state}" r:id="r{at}"/>"#
            )
            .unwrap();
            write!(links, r#"<Relationship Id="r{at}" Type="{kinds}/worksheet" Target="worksheets/{at}.xml"/>"#).unwrap();
        }
        let main = format!(
            r#"<Relationship Id="w" Type="{kinds}/officeDocument" Target="xl/workbook.xml"/>"#
        );
        add(
            "_rels/.rels",
            &format!("<Relationships>{main}</Relationships>"),
        );
        add(
            "xl/workbook.xml",
            &format!("<workbook><sheets>{list}</sheets></workbook>"),
        );
        add(
            "xl/_rels/workbook.xml.rels",
            &format!("<Relationships>{links}</Relationships>"),
        );
        zip.finish().unwrap().into_inner()
    }

    fn rows(file: &[u8]) -> Result<Vec<String>, Problem> {
        let is_header = |it: &Record<'_>| Ok((it.cells[0] == b"sku").then_some(()));
        let ((), mut records) = crate::open(file, is_header, Problem::new("no header", "add one"))?;
        let mut rows = Vec::new();
        while let Some(record) = records.read()? {
            let cells: Vec<_> = record.cells.iter().map(|it| text::cell(it)).collect();
            rows.push(format!("{}: {}", record.number, cells.join("|")));
        }
        Ok(rows)
    }

    #[test]
    fn sheet_with_the_header_is_read_with_its_row_numbers() {
        let numbers = r#"<row r="5"><c r="A5"><v>4006381333931</v></c><c r="C5"><v>8.9000000000000004</v></c>
            <c r="D5"><v>1.234</v></c></row><row r="6"><c r="B6"><v>12345678901234567</v></c></row>"#;
        let notes = HEADER.replace("sku", "notes");
        let file = workbook(&[
            ("visible", &notes),
            ("hidden", HEADER),
            ("visible", &format!("{HEADER}{numbers}")),
        ]);
        assert_eq!(
            rows(&file).unwrap(),
            [
                "2: sku|||",
                "5: 4006381333931||8.9|1.2340",
                "6: |1.23456789012346E+16||"
            ]
        );
    }

    #[test]
    fn unclear_or_damaged_workbook_is_refused() {
        let whole = workbook(&[("visible", HEADER)]);
        let far = format!(r#"{HEADER}<row r="1000000000"><c r="A1000000000"><v>1</v></c></row>"#);
        for (file, expected) in [
            (
                workbook(&[("visible", HEADER), ("visible", HEADER)]),
                "both have a header",
            ),
            (workbook(&[("visible", "")]), "no header"),
            (workbook(&[("visible", &far)]), REMEDY),
            (whole[..whole.len() / 2].to_vec(), "damaged"),
            (
                [&whole[..4], &vec![0; 64 << 20]].concat(),
                "more than 64 MiB",
            ),
        ] {
            let problem = rows(&file).unwrap_err().to_string();
            assert!(problem.contains(expected), "{problem}");
        }
    }
}
