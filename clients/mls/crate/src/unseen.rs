//! The messages that a user's devices report as unseen: unread when the device could not read them,
//! and not shown since. An earlier confirmation may be from a phone that was lost before anyone
//! looked at it, so such a message does not count as received, whatever the watermarks say.

use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::identity::Id;
use crate::records::{Records, id_in, name};
use crate::spans::Spans;
use crate::trust::keep_last;

/// In a conversation's scope, for each user.
const UNSEEN: &str = "unseen/";
const MAX_DEVICES: usize = 16;

/// Stands for the reports that were sent between a backup and its restore.
const MISSED: Id = [0; 16];

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Unseen {
    /// The last report of each device, by the digest of its key.
    pub reports: Vec<(Id, Spans)>,
    /// What a device is known to have shown. Reading causes no note, so this is usually behind.
    shown: Spans,
}

impl Unseen {
    pub fn load(records: &Records, user: Id) -> Result<Self> {
        records.decode(&name(UNSEEN, user))
    }

    pub fn load_all(records: &Records) -> Result<Vec<(Id, Self)>> {
        records.with_prefix(UNSEEN).map(|(record, _)| Ok((id_in(UNSEEN, record)?, records.decode(record)?))).collect()
    }

    pub fn save(&self, records: &mut Records, user: Id) {
        if *self == Self::default() {
            records.delete(&name(UNSEEN, user));
        } else {
            records.encode(&name(UNSEEN, user), self);
        }
    }

    pub fn contains(&self, seq: u64) -> bool {
        self.reports.iter().any(|(_, spans)| spans.contains(seq))
    }

    pub fn all(&self) -> Spans {
        let mut all = Spans::default();
        self.reports.iter().for_each(|(_, spans)| all.merge(spans.clone()));
        all
    }

    pub fn add_shown(&mut self, shown: Spans) {
        self.clear(&shown);
        self.shown.merge(shown);
    }

    /// Forgets the sequences after `last`.
    pub fn rewind(&mut self, last: u64) {
        self.clear(&Spans::after(last));
        self.shown.remove(&Spans::after(last));
    }

    /// Counts confirmations as unseen unless they are known to be shown, because this device may have
    /// missed a report that no device will repeat. The user's devices send a note when this one joins.
    pub fn doubt(&mut self, mut confirmed: Spans) {
        self.reports
            .iter()
            .filter(|(device, _)| *device == MISSED)
            .for_each(|(_, spans)| confirmed.merge(spans.clone()));
        confirmed.remove(&self.shown);
        self.set(MISSED, confirmed);
    }

    /// Removes sequences from the reports of all devices.
    fn clear(&mut self, seen: &Spans) {
        self.reports.iter_mut().for_each(|(_, spans)| spans.remove(seen));
        self.reports.retain(|(_, spans)| !spans.is_empty());
    }

    /// Replaces a device's report.
    pub fn set(&mut self, device: Id, spans: Spans) {
        self.reports.retain(|(other, _)| *other != device);
        if !spans.is_empty() {
            self.reports.push((device, spans));
            keep_last(&mut self.reports, MAX_DEVICES);
        }
    }

    /// Adds imported reports, except those of devices that have been heard here since.
    pub fn merge(&mut self, other: Self, heard: &[Id]) {
        self.shown.merge(other.shown);
        for (device, spans) in other.reports {
            if device == MISSED {
                self.doubt(spans);
            } else if !heard.contains(&device) {
                self.set(device, spans);
            }
        }
    }
}
