//! Free space on the disks.

use std::path::Path;

use nix::sys::statvfs::statvfs;

use super::{Check, Purpose, Setup};

/// A debug build and its tests take some GiB; a database on a full disk stops.
const WARN_TIMES: u64 = 5;

pub(super) fn checks(setup: &Setup) -> Vec<Check> {
    let purpose = setup.purposes.first().copied().unwrap_or(Purpose::Demo);
    let folders = setup.folders.iter();
    folders
        .map(|folder| check(purpose, folder, setup.disk_min_mib))
        .collect()
}

/// A number of blocks has 64 bits on Linux, and 32 on macOS.
fn mebibytes(blocks: impl Into<u64>, block_bytes: u64) -> u64 {
    blocks.into().saturating_mul(block_bytes) / (1024 * 1024)
}

fn check(purpose: Purpose, folder: &Path, min_mib: u64) -> Check {
    let name = format!("disk of {}", folder.display());
    let stat = match statvfs(folder) {
        Ok(stat) => stat,
        Err(error) => {
            let found = format!("cannot be read: {error}");
            return Check::problem(purpose, name, found, "name a folder that exists (--folder)");
        }
    };
    // Space that is reserved for root does not count.
    let free = mebibytes(stat.blocks_available(), stat.fragment_size());
    let total = mebibytes(stat.blocks(), stat.fragment_size());
    let found = format!("{free} MiB of {total} MiB are free");
    let remedy = format!("free some space: {min_mib} MiB are needed (--disk-min-mib)");
    if free < min_mib {
        Check::problem(purpose, name, found, remedy)
    } else if free < min_mib.saturating_mul(WARN_TIMES) {
        Check::warning(purpose, name, found, remedy)
    } else {
        Check::ok(purpose, name, found)
    }
}
