//! The device keys that the own user's account key has signed. A thief who has that key can sign a
//! list without their own device, or with a further one, so the newest list does not say enough.

use serde::{Deserialize, Serialize};

use crate::device_list::DeviceList;
use crate::error::Result;
use crate::identity::Key;
use crate::records::Records;

/// In the device scope.
const SIGNED: &str = "signed";
/// Later keys are not remembered, so that a flood of them cannot displace an earlier one.
const MAX_KEYS: usize = 1024;

/// What this device has seen of one account key.
#[derive(Default, Serialize, Deserialize)]
pub struct SignedKeys {
    account: Key,
    /// The keys that were in one of its lists, or have made one.
    pub seen: Vec<Key>,
    /// Those of them whose devices were given its secret.
    pub holders: Vec<Key>,
    /// If this device has the secret from a backup, the keys in that backup's lists.
    restored: Option<Vec<Key>>,
}

fn add(set: &mut Vec<Key>, keys: &[Key]) {
    for key in keys {
        if set.len() < MAX_KEYS && !set.contains(key) {
            set.push(*key);
        }
    }
}

impl SignedKeys {
    /// Loads the record, and adds the pinned list, which version 0.3 has not recorded.
    pub fn load(records: &Records, pinned: Option<&DeviceList>) -> Result<Self> {
        let mut known: Self = records.decode(SIGNED)?;
        pinned.inspect(|list| known.add_pinned(list));
        Ok(known)
    }

    pub fn save(&self, records: &mut Records) {
        records.encode(SIGNED, self);
    }

    /// A device enters a later list of the same account key only by a link or a restore, which bring the secret.
    pub fn add_pinned(&mut self, list: &DeviceList) {
        if self.account == list.account {
            let added: Vec<Key> = list.devices.iter().copied().filter(|key| !self.seen.contains(key)).collect();
            add(&mut self.holders, &added);
        } else {
            *self = Self { account: list.account, ..Self::default() };
        }
        self.add_list(list);
    }

    /// Adds the list in an archive. `brought_secret` means that this device has become a holder by it.
    pub fn add_imported(&mut self, list: &DeviceList, from_backup: bool, brought_secret: bool) {
        if self.account != list.account {
            return;
        }
        self.add_list(list);
        if from_backup && (brought_secret || self.restored.is_some()) {
            add(self.restored.get_or_insert_default(), &list.devices);
        }
    }

    fn add_list(&mut self, list: &DeviceList) {
        add(&mut self.seen, &list.devices);
        add(&mut self.seen, &[list.author]);
        add(&mut self.holders, &[list.author]);
    }

    /// Returns the listed keys that a thief may have added before this device restored the account key from a backup.
    pub fn unvouched(&self, list: &DeviceList) -> Vec<Key> {
        let is_unvouched = |key: &Key| self.restored.as_ref().is_some_and(|restored| !restored.contains(key));
        list.devices.iter().copied().filter(is_unvouched).collect()
    }
}
