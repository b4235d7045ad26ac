//! docs/reference/protocol.md is true and complete: its tables are compared with the descriptors, with the records of running
//! services, and with a participant's answers.

mod answers;
mod descriptors;
mod page;
mod records;
