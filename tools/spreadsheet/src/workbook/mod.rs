//! An .xlsx workbook's sheet as CSV in a temporary file, so that one reader serves both.

mod layout;
mod shown;

use std::{
    collections::BTreeMap,
    fmt::Display,
    fs::File,
    io::{self, BufReader, BufWriter, Read, Seek as _, Write as _},
};

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Xlsx};
use zip::ZipArchive;

use self::{layout::Layout, shown::spell};
use crate::{
    COLUMNS_MAX, Problem, ROW_BYTES_MAX, text,
    unusable::{MERGED, UNCALCULATED},
};

const MIB: u64 = 1 << 20;
const FILE_BYTES_MAX: u64 = 64 * MIB;
/// Of all parts when they are unpacked, and again of all sheets as CSV.
const CONTENT_BYTES_MAX: u64 = 512 * MIB;
/// Of the parts beside the sheets, which are held in memory: above all, the texts.
const SHARED_BYTES_MAX: u64 = 128 * MIB;
/// Of a sheet's cells that are merged or were never calculated.
const PLACEHOLDERS_MAX: usize = 1_000_000;
const REMEDY: &str = "save the sheet as CSV";

type Workbook = Xlsx<BufReader<File>>;
/// A row and a column, from zero.
type Position = (u32, u32);
/// What these cells are read as, whatever they store.
type Placeholders = BTreeMap<Position, &'static str>;

/// The only visible sheet whose start has a header, and notes for its author. `find_header` fails with `missing` if
/// there is nothing like one.
pub(crate) fn sheet(
    file: impl Read,
    find_header: impl Fn(&[u8]) -> Result<(), Problem>,
    missing: &Problem,
) -> Result<(File, Vec<String>), Problem> {
    let (mut workbook, mut layout) = open(file)?;
    let sheets = workbook.sheets_metadata().iter();
    let sheets =
        sheets.filter(|it| it.typ == SheetType::WorkSheet && it.visible == SheetVisible::Visible);
    let names: Vec<String> = sheets.map(|it| it.name.clone()).collect();
    let (mut found, mut problem, mut budget) = (None, missing.clone(), CONTENT_BYTES_MAX);
    for name in names {
        let survey = survey(&mut workbook, &name, layout.needs_calculation)?;
        let mut csv = to_csv(&mut workbook, &name, survey, &mut budget)?;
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
    let (name, mut csv) = found.ok_or(problem)?;
    csv.rewind()?;
    Ok((csv, layout.notes(&name)?))
}

fn open(file: impl Read) -> Result<(Workbook, Layout), Problem> {
    let mut copy = tempfile::NamedTempFile::new()?;
    if io::copy(&mut file.take(FILE_BYTES_MAX + 1), &mut copy)? > FILE_BYTES_MAX {
        return Err(too_large("the workbook", FILE_BYTES_MAX));
    }
    // The sizes that an archive states may be wrong, so its parts are unpacked.
    let mut archive = ZipArchive::new(BufReader::new(copy.reopen()?)).map_err(unreadable)?;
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
    let workbook = Xlsx::new(BufReader::new(copy.reopen()?)).map_err(unreadable)?;
    Ok((workbook, Layout::read(archive)?))
}

/// The sheet's last column, and the cells whose stored value is not what the person saw.
fn survey(
    workbook: &mut Workbook,
    name: &str,
    needs_calculation: bool,
) -> Result<(u32, Placeholders), Problem> {
    let merged = workbook
        .merge_cells_by_sheet_name(name)
        .map_err(unreadable)?;
    let (mut last_row, mut last_column, mut placeholders) = (0, 0, Placeholders::new());
    let mut placeholder = |position, text| {
        placeholders.insert(position, text);
        let what = "a sheet has more than a million cells that are merged or not calculated";
        if placeholders.len() > PLACEHOLDERS_MAX {
            Err(Problem::new(what, REMEDY))
        } else {
            Ok(())
        }
    };
    let mut cells = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
    while let Some(cell) = cells.next_cell_with_formula().map_err(unreadable)? {
        // Programs that write workbooks cannot calculate. As a formula's result, they store nothing or 0.
        let is_placeholder = cell.value == DataRef::Empty
            || (needs_calculation && cell.value == DataRef::Float(0.0));
        if cell.formula.is_some() && is_placeholder {
            placeholder(cell.pos, UNCALCULATED)?;
        } else if cell.value == DataRef::Empty {
            continue;
        }
        (last_row, last_column) = (last_row.max(cell.pos.0), last_column.max(cell.pos.1));
    }
    for area in merged.iter().filter(|it| it.start.1 <= last_column) {
        for row in (area.start.0..=area.end.0.min(last_row)).skip(1) {
            placeholder((row, area.start.1), MERGED)?;
        }
    }
    if last_column as usize >= COLUMNS_MAX {
        return Err(unreadable("a row has too many cells"));
    }
    Ok((last_column, placeholders))
}

/// Rows keep their numbers, and all have the same number of cells.
fn to_csv(
    workbook: &mut Workbook,
    name: &str,
    (last_column, placeholders): (u32, Placeholders),
    budget: &mut u64,
) -> Result<File, Problem> {
    let mut file = tempfile::tempfile()?;
    let mut csv = BufWriter::new(&file);
    let mut write = |text: &str, times: u32| {
        let left = budget.checked_sub(text.len() as u64 * u64::from(times));
        *budget = left.ok_or_else(|| too_large("the text of the sheets", CONTENT_BYTES_MAX))?;
        Ok::<_, Problem>((0..times).try_for_each(|_| csv.write_all(text.as_bytes()))?)
    };
    let mut at: Option<Position> = None;
    for_each_cell(workbook, name, placeholders, |(row, column), text| {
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
        write(&format!("\"{}\"", text.replace('"', "\"\"")), 1)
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
    placeholders: Placeholders,
    mut each: impl FnMut(Position, &str) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let mut placeholders = placeholders.into_iter().peekable();
    let mut cells = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
        let (position, mut is_marked) = (cell.get_position(), false);
        while let Some((at, text)) = placeholders.next_if(|(at, _)| *at <= position) {
            each(at, text)?;
            is_marked = at == position;
        }
        if !is_marked && *cell.get_value() != DataRef::Empty {
            let format = cells
                .styles()
                .get(style)
                .and_then(|it| it.number_format.as_ref());
            each(position, &spell(cell.get_value(), format))?;
        }
    }
    placeholders.try_for_each(|(at, text)| each(at, text))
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
mod tests;
