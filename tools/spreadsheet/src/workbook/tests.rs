use std::{fmt::Write as _, io::Cursor};

use zip::{ZipWriter, write::SimpleFileOptions};

use super::*;
use crate::Record;

const HEADER: &str = r#"<row r="2"><c r="A2" t="inlineStr"><is><t>sku</t></is></c></row>"#;

fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
    workbook_with(sheets, "ROWS", "", &[])
}

/// `around` replaces the sheets' XML around their rows, which are `ROWS`. Style n has the nth of `formats`.
fn workbook_with(
    sheets: &[(&str, &str)],
    around: &str,
    settings: &str,
    formats: &[&str],
) -> Vec<u8> {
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
            &format!(
                "<worksheet>{}</worksheet>",
                around.replace("ROWS", &format!("<sheetData>{rows}</sheetData>"))
            ),
        );
        write!(
            list,
            r#"<sheet name="S{at}" state="{state}" r:id="r{at}"/>"#
        )
        .unwrap();
        write!(
            links,
            r#"<Relationship Id="r{at}" Type="{kinds}/worksheet" Target="worksheets/{at}.xml"/>"#
        )
        .unwrap();
    }
    let main =
        format!(r#"<Relationship Id="w" Type="{kinds}/officeDocument" Target="xl/workbook.xml"/>"#);
    add(
        "_rels/.rels",
        &format!("<Relationships>{main}</Relationships>"),
    );
    add(
        "xl/workbook.xml",
        &format!("<workbook><sheets>{list}</sheets>{settings}</workbook>"),
    );
    add(
        "xl/_rels/workbook.xml.rels",
        &format!("<Relationships>{links}</Relationships>"),
    );
    let (mut codes, mut styles) = (String::new(), String::new());
    for (id, code) in (164..).zip(formats) {
        write!(codes, "<numFmt numFmtId='{id}' formatCode='{code}'/>").unwrap();
        write!(styles, "<xf numFmtId='{id}' applyNumberFormat='1'/>").unwrap();
    }
    let styles = format!("<numFmts>{codes}</numFmts><cellXfs><xf numFmtId='0'/>{styles}</cellXfs>");
    add(
        "xl/styles.xml",
        &format!("<styleSheet>{styles}</styleSheet>"),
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
    Ok([rows, records.notes()].concat())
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

#[test]
fn formula_without_its_result_is_not_read_as_zero() {
    let formulas = r#"<row r="3"><c r="A3"><f>B9</f><v>0</v></c><c r="B3"><f>B9</f><v/></c>
        <c r="C3"><f>B9</f><v>7</v></c><c r="D3"><v>0</v></c><c r="E3" t="str"><f>""</f><v></v></c></row>"#;
    let sheet = format!("{HEADER}{formulas}");
    let read = |settings| {
        rows(&workbook_with(
            &[("visible", &sheet)],
            "ROWS",
            settings,
            &[],
        ))
        .unwrap()
    };
    let by_a_program = read(r#"<calcPr fullCalcOnLoad="1"/>"#);
    assert_eq!(by_a_program[1], "3: #UNCALCULATED!|#UNCALCULATED!|7|0|");
    assert_eq!(read("<calcPr/>")[1], "3: 0|#UNCALCULATED!|7|0|");

    let problem = crate::Cell::new(3, "stock", UNCALCULATED).problem("is not a count", "");
    assert_eq!(
        problem.what,
        "row 3, column stock: the cell is a formula whose result the file does not have"
    );
}

#[test]
fn format_counts_where_it_changes_the_meaning() {
    for (format, stored, expected) in [
        ("00000", "417", "00417"),
        ("000", "12345", "12345"),
        ("000\\-000", "4170", "004-170"),
        ("&quot;SKU-&quot;0", "17", "SKU-17"),
        ("0%", "0.05", "5%"),
        ("#,##0.00\\ [$zł-415]", "8.9", "8.9 zł"),
        ("_-&quot;£&quot;* #,##0.00_-;\\-0.00", "-8.9", "-8.9 £"),
        ("#,##0.00&quot;р.&quot;", "8.9", "8.9 р."),
        ("&quot;R$&quot; 0.00", "8.9", "8.9 R$"),
        ("&quot;TL&quot;000", "17", "TL017"),
        ("#,##0&quot; L&quot;", "17", "17"),
        ("0", "8.9", "8.9"),
        ("00", "8.9", "8.9"),
        ("0.00", "8", "8"),
        ("0&quot; pcs&quot;", "17", "17"),
        ("[$-409]#,##0", "1200", "1200"),
        ("d-mmm", "46024", "2026/01/02"),
    ] {
        let sheet = format!(r#"{HEADER}<row r="3"><c r="A3" s="1"><v>{stored}</v></c></row>"#);
        let file = workbook_with(&[("visible", &sheet)], "ROWS", "", &[format]);
        assert_eq!(
            rows(&file).unwrap()[1],
            format!("3: {expected}"),
            "{format}"
        );
    }
}

#[test]
fn merged_cells_are_marked_and_hidden_ones_named() {
    let around = r#"<cols><col min="2" max="2" hidden="1"/><col min="27" max="28" hidden="true"/></cols>ROWS
        <mergeCells><mergeCell ref="B3:B5"/><mergeCell ref="A1:B1"/></mergeCells>"#;
    let cells = r#"<row r="3"><c r="A3"><v>1</v></c><c r="B3"><v>9</v></c></row>
        <row r="4" hidden="1"><c r="A4"><v>2</v></c><c r="B4"><v>5</v></c></row><row r="5"><c r="A5"><v>3</v></c></row>"#;
    let file = workbook_with(&[("visible", &format!("{HEADER}{cells}"))], around, "", &[]);
    assert_eq!(
        rows(&file).unwrap()[1..],
        [
            "3: 1|9",
            "4: 2|#MERGED!",
            "5: 3|#MERGED!",
            "hidden in the workbook, but read like the others: column B, AA to AB",
            "hidden in the workbook, but read like the others: row 4",
        ]
    );
}
