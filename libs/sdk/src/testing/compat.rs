//! Former names, for programs that were written for an earlier release.

pub use tercet_saga::testing::CommandResult as Decision;
