//! The files in `observability/` and their runbooks, and what failures leave in the logs.

mod alerts;
mod logs;
mod prometheus;
mod queries;

fn read(path: &str) -> String {
    std::fs::read_to_string(crate::layers::root().join(path)).expect(path)
}
