//! What calamine does not read: hidden rows and columns, and whether the formulas were calculated.

use std::{
    collections::HashMap,
    fs::File,
    io::{BufReader, Read},
};

use quick_xml::{
    Reader, XmlVersion,
    events::{BytesStart, Event},
};
use zip::ZipArchive;

use super::unreadable;
use crate::Problem;

const NAMED_MAX: usize = 10;

pub(super) struct Layout {
    archive: ZipArchive<BufReader<File>>,
    /// By the sheet's name.
    parts: HashMap<String, String>,
    /// The program that wrote the workbook leaves its formulas to the one that opens it.
    pub(super) needs_calculation: bool,
}

impl Layout {
    pub(super) fn read(archive: ZipArchive<BufReader<File>>) -> Result<Self, Problem> {
        let mut layout = Self {
            archive,
            parts: HashMap::new(),
            needs_calculation: false,
        };
        let (mut targets, mut parts, mut needs_calculation) =
            (HashMap::new(), HashMap::new(), false);
        layout.for_each_element("xl/_rels/workbook.xml.rels", |_, it| {
            targets.extend(attribute(it, "Id").zip(attribute(it, "Target")));
        })?;
        layout.for_each_element("xl/workbook.xml", |name, it| {
            needs_calculation |= name == "calcPr" && is_set(it, "fullCalcOnLoad");
            let target = attribute(it, "id").and_then(|id| targets.get(&id));
            let part = target.map(|it| {
                it.strip_prefix('/')
                    .map_or(format!("xl/{it}"), str::to_owned)
            });
            parts.extend(attribute(it, "name").zip(part));
        })?;
        Ok(Self {
            parts,
            needs_calculation,
            ..layout
        })
    }

    /// Hidden cells are read like the others, because a filter hides rows that still belong to the list.
    pub(super) fn notes(&mut self, sheet: &str) -> Result<Vec<String>, Problem> {
        let (mut row, mut rows, mut columns) = (0_u32, Named::default(), Named::default());
        let part = self.parts.get(sheet).cloned().unwrap_or_default();
        self.for_each_element(&part, |name, it| {
            let number = |name| attribute(it, name).and_then(|it| it.parse::<u32>().ok());
            if name == "row" {
                row = number("r").unwrap_or(row.saturating_add(1));
                if is_set(it, "hidden") {
                    rows.add(row.to_string());
                }
            } else if name == "col" && is_set(it, "hidden") {
                let [first, last] = ["min", "max"].map(|it| letters(number(it).unwrap_or(1)));
                columns.add(if first == last {
                    first
                } else {
                    format!("{first} to {last}")
                });
            }
        })?;
        Ok([("column", columns), ("row", rows)]
            .into_iter()
            .filter_map(|(what, it)| it.note(what))
            .collect())
    }

    /// A part that is missing has no elements: calamine decides whether the workbook can be read.
    fn for_each_element(
        &mut self,
        part: &str,
        each: impl FnMut(&str, &BytesStart<'_>),
    ) -> Result<(), Problem> {
        self.archive
            .by_name(part)
            .map_or(Ok(()), |part| for_each_element(part, each))
    }
}

fn for_each_element(
    xml: impl Read,
    mut each: impl FnMut(&str, &BytesStart<'_>),
) -> Result<(), Problem> {
    let (mut reader, mut buffer) = (Reader::from_reader(BufReader::new(xml)), Vec::new());
    reader.config_mut().check_end_names = false;
    loop {
        match reader.read_event_into(&mut buffer).map_err(unreadable)? {
            Event::Start(it) | Event::Empty(it) => each(it.local_name().as_ref(), &it),
            Event::Eof => return Ok(()),
            _ => {}
        }
        buffer.clear();
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = element
        .attributes()
        .flatten()
        .find(|it| it.key.local_name().as_ref() == name)?;
    Some(
        found
            .normalized_value(XmlVersion::Implicit1_0)
            .ok()?
            .into_owned(),
    )
}

fn is_set(element: &BytesStart<'_>, name: &str) -> bool {
    matches!(attribute(element, name).as_deref(), Some("1" | "true"))
}

/// Column 27 is `AA`.
fn letters(column: u32) -> String {
    column.checked_sub(1).map_or_else(String::new, |index| {
        letters(index / 26)
            + &char::from_u32(u32::from('A') + index % 26)
                .unwrap_or('?')
                .to_string()
    })
}

#[derive(Default)]
struct Named {
    first: Vec<String>,
    more: usize,
}

impl Named {
    fn add(&mut self, name: String) {
        if self.first.len() < NAMED_MAX {
            self.first.push(name);
        } else {
            self.more += 1;
        }
    }

    fn note(self, what: &str) -> Option<String> {
        let more = if self.more > 0 {
            format!(" and {} more", self.more)
        } else {
            String::new()
        };
        let names = self.first.join(", ");
        (!names.is_empty()).then(|| {
            format!("hidden in the workbook, but read like the others: {what} {names}{more}")
        })
    }
}
