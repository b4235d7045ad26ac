//! The use cases of the catalogue.

mod edit;
mod read;
