//! The part of `web-time` that OpenMLS uses, with a clock that each request sets.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

static NOW: AtomicU64 = AtomicU64::new(0);

/// Sets the clock, in milliseconds since 1970.
pub fn set(millis: u64) {
    NOW.store(millis, Ordering::Relaxed);
}

/// Milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct SystemTime(u64);

pub const UNIX_EPOCH: SystemTime = SystemTime(0);

/// The time given to `duration_since` was the later one.
#[derive(Debug)]
pub struct SystemTimeError;

impl SystemTime {
    pub fn now() -> Self {
        Self(NOW.load(Ordering::Relaxed))
    }

    pub fn duration_since(&self, earlier: Self) -> Result<Duration, SystemTimeError> {
        let millis = self.0.checked_sub(earlier.0).ok_or(SystemTimeError)?;
        Ok(Duration::from_millis(millis))
    }
}
