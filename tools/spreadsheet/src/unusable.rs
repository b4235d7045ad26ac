//! Cells that hold no value, although they are not empty.

/// What a workbook's cell is read as, if the file does not have the result of its formula.
pub(crate) const UNCALCULATED: &str = "#UNCALCULATED!";
/// What a workbook's cell is read as, if it is merged with the one above.
pub(crate) const MERGED: &str = "#MERGED!";
const ERRORS: [&str; 16] = [
    "#REF!", "#N/A", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!", "#CALC!",
    "#ERROR!", // Excel writes a CSV file in its own language.
    "#BEZUG!", "#NV", "#WERT!", "#VALEUR!", "#N/D", "#Н/Д",
];

/// What is wrong with the cell, and the remedy.
pub(crate) fn why(text: &str) -> Option<(&'static str, &'static str)> {
    match text {
        UNCALCULATED => Some((
            "is a formula whose result the file does not have",
            "open the workbook in a spreadsheet, let it recalculate, and save it",
        )),
        MERGED => Some((
            "is merged with the cell above",
            "unmerge the cells, and give each row its own value",
        )),
        _ if ERRORS.contains(&text) => Some(("is the error of a formula", "correct the formula")),
        _ => None,
    }
}
