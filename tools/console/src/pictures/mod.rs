//! The contents and the positions of what templates/pictures.html draws as SVG.

pub(crate) mod charts;
pub(crate) mod lanes;
pub(crate) mod outline;
pub(crate) mod steps;

/// `part` of `whole` in percent, with two decimals.
fn percent(part: f64, whole: f64) -> f64 {
    if whole > 0.0 {
        ((part / whole).clamp(0.0, 1.0) * 10_000.0).round() / 100.0
    } else {
        0.0
    }
}
