//! Errors, as the host sees them.

use std::fmt::Display;

/// The status byte of a failed response. Both bindings list these in the same order.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Status {
    Invalid = 1,
    NoGroup,
    WrongEpoch,
    Replay,
    NoUser,
    State,
    Corrupt,
}

#[derive(Debug)]
pub struct Error {
    pub status: Status,
    pub message: String,
}

pub type Result<T> = std::result::Result<T, Error>;

impl Status {
    pub fn error(self, message: impl Display) -> Error {
        Error { status: self, message: message.to_string() }
    }

    /// Fails with this status unless the condition holds.
    pub fn unless(self, condition: bool, message: &str) -> Result<()> {
        if condition { Ok(()) } else { Err(self.error(message)) }
    }
}

/// What a library rejects is invalid input, unless the caller gives it another status.
impl<E: std::error::Error> From<E> for Error {
    fn from(error: E) -> Self {
        Status::Invalid.error(error)
    }
}

/// Runs a function that reads stored records, and reports its failure as corruption.
pub fn stored<T>(what: &str, read: impl FnOnce() -> Result<T>) -> Result<T> {
    read().map_err(|error| Status::Corrupt.error(format!("cannot read the stored {what}: {}", error.message)))
}
