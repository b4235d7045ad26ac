//! The lines that every saga of the SDK begins with.

/// Gives a [`Saga`](crate::Saga) its name and the type of its data. Write it first in the `impl`.
///
/// The name is kebab-case, and is stored with each saga. So is the data, which may have 4,096 bytes as JSON. The macro
/// also sets the SDK's types for commands and replies.
///
/// ```
/// use tercet_sdk::{Action, Saga, Step, saga};
///
/// const BOOK: Action<String> = Action::new("hotel", "book");
///
/// struct Stay;
///
/// impl Saga for Stay {
///     saga!(name = "stay", data = String);
///
///     fn steps() -> Vec<Step<Self>> {
///         vec![BOOK.with(String::clone).pivot()]
///     }
/// }
/// ```
#[macro_export]
macro_rules! saga {
    (name = $name:expr, data = $data:ty $(,)?) => {
        const NAME: &'static str = $name;
        type Data = $data;
        type Command = $crate::untyped::Command;
        type Local = $crate::Local;
        type Reply = $crate::untyped::Reply;
    };
}
