//! Errors from rust-fil-proofs and bellperson.

use std::fmt;

/// Failure of a library call.
#[derive(Debug)]
pub enum CoreError {
    /// The call returned an error. Holds its message and causes.
    Library(String),
    /// The call panicked. Holds the panic message.
    Panic(String),
}

impl fmt::Display for CoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Library(reason) => f.write_str(reason),
            Self::Panic(reason) => write!(f, "the proving library panicked: {reason}"),
        }
    }
}

impl std::error::Error for CoreError {}
