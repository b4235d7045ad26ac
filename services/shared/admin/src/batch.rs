//! A request's list of products or SKUs.

use std::collections::HashSet;

use tercet_contracts::catalogue::BATCH_MAX;
use tercet_grpc_status::FieldViolations;

/// Error details travel in headers, which are too small for the violations of a whole batch.
const VIOLATIONS_MAX: usize = 20;

/// Parses the list `field`, which has 1 to [`BATCH_MAX`] items and each SKU once. `parse` gets an item and its path,
/// such as `products[3]`. The result is complete only if no violation was added.
pub fn parse_batch<M, T>(
    violations: &mut FieldViolations,
    field: &str,
    items: &[M],
    sku: impl Fn(&M) -> &str,
    parse: impl Fn(&mut FieldViolations, &str, &M) -> Option<T>,
) -> Vec<T> {
    let mut parsed = Vec::new();
    let mut seen = HashSet::new();
    if !(1..=BATCH_MAX).contains(&items.len()) {
        violations.add(field, format!("must have 1 to {BATCH_MAX} items"));
        return parsed;
    }
    for (index, item) in items.iter().enumerate() {
        let path = format!("{field}[{index}]");
        if let Some(value) = parse(violations, &path, item) {
            violations.check(seen.insert(sku(item)), path, "repeats an earlier SKU");
            parsed.push(value);
        }
        if violations.iter().count() >= VIOLATIONS_MAX {
            break;
        }
    }
    parsed
}
