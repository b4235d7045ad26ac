//! Former names, for programs that were written for an earlier release.

use tercet_client::screen::TextStyle;

use crate::{Kind, Report, tally::differences_in_words};

/// Moved to the crate's root.
pub mod ours {
    pub use crate::{RecordedMovement as Ours, load};
}

impl Kind {
    /// Every kind.
    #[deprecated(since = "0.1.1", note = "use `clap::ValueEnum::value_variants`")]
    pub const ALL: [Self; 5] = [
        Self::Matched,
        Self::MissingHere,
        Self::MissingThere,
        Self::AmountDiffers,
        Self::Duplicate,
    ];
}

impl Report {
    /// The result in one line.
    #[deprecated(since = "0.1.1", note = "use `draw`")]
    pub fn summary(&self, style: TextStyle) -> String {
        let matched = self.counts.get(&Kind::Matched).unwrap_or(&0);
        let verdict = if self.clean {
            style.good("no difference")
        } else {
            style.bad(&differences_in_words(self.differences.len()))
        };
        format!("{verdict}, {matched} movements matched")
    }
}
