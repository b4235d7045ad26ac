//! What lies below [`Action`](crate::Action) and [`saga!`](crate::saga): commands and replies as JSON, and undos with
//! names of their own.
//!
//! A saga in Rust needs none of this. Use it for a participant whose names you cannot choose, to read a reply in
//! [`Saga::learn_from`](crate::Saga::learn_from), or to write your own rows in a [`Decision`].

pub use crate::{
    action::Undo,
    command::{Command, Reply},
    participant::Decision,
};
