//! Enums whose names are stored as text. Not strum: each name stands in the source, so that renaming a
//! variant cannot change what is stored, and a wrong name is part of the error.

/// A stored name that the enum does not have.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown {kind}: {name:?}")]
pub struct UnknownName {
    pub(crate) kind: &'static str,
    pub(crate) name: String,
}

/// An enum with its stored names, which are `UPPER_SNAKE`.
macro_rules! enum_names {
    ($(#[$docs:meta])* $enum:ident, $kind:literal {
        $($(#[$variant_docs:meta])* $variant:ident = $name:literal),+ $(,)?
    }) => {
        $(#[$docs])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $enum { $($(#[$variant_docs])* $variant),+ }

        impl $enum {
            /// Returns the name under which this value is stored.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $name),+ }
            }
        }

        impl std::fmt::Display for $enum {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl std::str::FromStr for $enum {
            type Err = $crate::enum_names::UnknownName;

            fn from_str(name: &str) -> Result<Self, Self::Err> {
                match name {
                    $($name => Ok(Self::$variant),)+
                    _ => Err($crate::enum_names::UnknownName { kind: $kind, name: name.to_owned() }),
                }
            }
        }
    };
}
pub(crate) use enum_names;
