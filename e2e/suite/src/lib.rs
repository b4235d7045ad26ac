//! Divides a long check among several jobs: `TERCET_SLICE=2/3` is the second of three.

use std::hash::{DefaultHasher, Hash, Hasher as _};

/// The variable that names the slice.
pub const SLICE: &str = "TERCET_SLICE";

/// Whether this job has `item`. Without a slice, it has all.
///
/// # Panics
/// The variable names no slice. Such a job would pass without checking anything.
#[expect(
    clippy::disallowed_methods,
    clippy::expect_used,
    reason = "a switch of the tests"
)]
pub fn is_in_slice(item: impl Hash) -> bool {
    std::env::var(SLICE).map_or(true, |slice| {
        has(&slice, item).expect("TERCET_SLICE is like 2/3")
    })
}

fn has(slice: &str, item: impl Hash) -> Option<bool> {
    let (number, count) = slice.split_once('/')?;
    let (number, count): (u64, u64) = (number.parse().ok()?, count.parse().ok()?);
    let mut hasher = DefaultHasher::new();
    item.hash(&mut hasher);
    (1..=count)
        .contains(&number)
        .then(|| hasher.finish() % count + 1 == number)
}

#[test]
fn each_item_is_in_exactly_one_slice() {
    for item in 0..100 {
        let slices = ["1/3", "2/3", "3/3"].map(|slice| has(slice, item).unwrap());
        assert_eq!(slices.iter().filter(|it| **it).count(), 1);
    }
    assert_eq!(
        ["0/3", "4/3", "1/0", "2"].map(|slice| has(slice, 0)),
        [None; 4]
    );
}
