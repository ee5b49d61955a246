//! Handovers: proof that a user's own device replaced their account key.
//!
//! Anyone with a user's token can publish a new account key, so a new key alone earns no trust. A
//! handover is the last list of the old key, the first list of the new one, and a signature over
//! both keys by the device that made the new list, which the old list must name.
//!
//! A thief who has a listed device's storage can make one too. Only the first handover from a key
//! counts, and handovers travel in the group log, which is ordered. So a thief cannot fork a key
//! that the owner has replaced, even for a contact who was offline at the time.

use serde::{Deserialize, Serialize};

use crate::device::Identity;
use crate::device_list::DeviceList;
use crate::error::{Result, Status::Invalid};
use crate::fields::{Reader, Writer};
use crate::identity::{Id, digest, verify_signature};
use crate::records::{Records, id_in, name};
use crate::trust::keep_last;

/// In the device scope: each user's `History`, and the own user's proofs.
const HISTORIES: &str = "history/";
const PROOFS: &str = "proofs";

const LABEL: &[u8] = b"parley key handover\0";
const MAX_KEYS: usize = 64;
/// What one note carries at most.
const MAX_PROOFS: usize = 16;
const MAX_PROOF_BYTES: usize = 12 << 10;
/// A proof is sent for longer than a message can be resent.
const PROOF_MILLIS: u64 = 100 * 24 * 3_600_000;
const MAX_EXPORTED_HANDOVERS: usize = 10_000;

#[derive(Clone, Serialize, Deserialize)]
pub struct Proof {
    old: Vec<u8>,
    pub new: Vec<u8>,
    signature: Vec<u8>,
}

/// The digests of a user's account keys.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct History {
    /// Each key that this device has pinned, and when, in milliseconds of the server's clock.
    pinned: Vec<(Id, u64)>,
    /// From and to.
    handovers: Vec<(Id, Id)>,
}

#[derive(Default, Serialize, Deserialize)]
pub struct Export {
    handovers: Vec<(Id, (Id, Id))>,
    proofs: Vec<(u64, Proof)>,
}

fn statement(old: &DeviceList, new: &DeviceList) -> Vec<u8> {
    [LABEL, &old.user, &old.account, &new.account].concat()
}

impl Proof {
    /// Returns a proof if this device has made the new list, and the old one names it.
    pub fn make(me: &Identity, old: &[u8], new: &[u8]) -> Result<Option<Self>> {
        let (from, to) = (DeviceList::parse(old)?, DeviceList::parse(new)?);
        if to.author != me.leaf.key || !from.devices.contains(&me.leaf.key) {
            return Ok(None);
        }
        Ok(Some(Self { old: old.to_vec(), new: new.to_vec(), signature: me.signature(&statement(&from, &to)) }))
    }

    /// Parses the proofs of a note, without checking them.
    pub fn read_all(bytes: &[u8]) -> Result<Vec<Self>> {
        let (mut input, mut proofs) = (Reader(bytes), Vec::new());
        while !input.0.is_empty() {
            Invalid.unless(proofs.len() < MAX_PROOFS, "a note has more than 16 handovers")?;
            let (old, new, signature) = (input.bytes()?.to_vec(), input.bytes()?.to_vec(), input.bytes()?.to_vec());
            proofs.push(Self { old, new, signature });
        }
        Ok(proofs)
    }

    /// Returns the digests of the old and the new account key.
    pub fn keys(&self) -> Result<(Id, Id)> {
        Ok((digest(&DeviceList::parse(&self.old)?.account), digest(&DeviceList::parse(&self.new)?.account)))
    }

    pub fn verify(&self, user: Id) -> Result<()> {
        let (old, new) = (DeviceList::verify(&self.old, user)?, DeviceList::verify(&self.new, user)?);
        Invalid.unless(old.account != new.account, "the handover does not change the account key")?;
        Invalid.unless(old.devices.contains(&new.author), "the handover is not by a listed device")?;
        verify_signature(&new.author, &statement(&old, &new), &self.signature)
    }

    fn size(&self) -> usize {
        self.old.len() + self.new.len() + self.signature.len()
    }
}

impl History {
    pub fn load(records: &Records, user: Id) -> Result<Self> {
        records.decode(&name(HISTORIES, user))
    }

    pub fn save(&self, records: &mut Records, user: Id) {
        records.encode(&name(HISTORIES, user), self);
    }

    /// Returns the key to which one was handed over.
    pub fn successor(&self, key: Id) -> Option<Id> {
        self.handovers.iter().find(|(from, _)| *from == key).map(|(_, to)| *to)
    }

    /// Reports whether `last` is `first` or follows from it by handovers.
    fn reaches(&self, first: Id, last: Id) -> bool {
        std::iter::successors(Some(first), |key| self.successor(*key)).take(MAX_KEYS + 1).any(|key| key == last)
    }

    /// Like `reaches`, but `last` must not have been handed over itself.
    pub fn leads(&self, first: Id, last: Id) -> bool {
        self.successor(last).is_none() && self.reaches(first, last)
    }

    /// Reports whether the handover from a key agrees with the keys that were pinned, which are in order.
    ///
    /// A key that was replaced can only have been handed over to its replacement, or a thief could still
    /// use it after an identity reset. Any other must be connected to a pinned one, so that handovers
    /// between made-up keys cannot evict real ones.
    pub fn agrees(&self, from: Id, pinned: &[Id]) -> bool {
        match pinned.windows(2).find(|pair| pair[0] == from) {
            Some(pair) => self.reaches(from, pair[1]),
            None => pinned.is_empty() || pinned.iter().any(|key| self.reaches(*key, from) || self.reaches(from, *key)),
        }
    }

    /// Reports whether a key that leads to `last` was pinned by a time. `former` has the keys that were
    /// replaced; one of those without a time was pinned by another of the user's devices.
    pub fn was_pinned(&self, last: Id, by: u64, former: &[Id]) -> bool {
        let timed = self.pinned.iter().filter(|(_, at)| *at <= by).map(|(key, _)| key);
        let untimed = former.iter().filter(|key| !self.pinned.iter().any(|(other, _)| other == *key));
        timed.chain(untimed).any(|key| self.leads(*key, last))
    }

    pub fn add_pin(&mut self, key: Id, now: u64) {
        self.pinned.push((key, now));
        keep_last(&mut self.pinned, MAX_KEYS);
    }

    /// Adds a handover, and returns false if an earlier one from the same key prevails.
    pub fn add_handover(&mut self, (from, to): (Id, Id)) -> bool {
        let first = self.successor(from).is_none();
        if first {
            self.handovers.push((from, to));
            keep_last(&mut self.handovers, MAX_KEYS);
        }
        first
    }
}

/// Stores a proof of the own user, for this device's status notes.
pub fn keep(records: &mut Records, proof: Proof, now: u64) -> Result<()> {
    let mut proofs: Vec<(u64, Proof)> = records.decode(PROOFS)?;
    if proofs.iter().any(|(_, kept)| kept.signature == proof.signature) {
        return Ok(());
    }
    proofs.push((now, proof));
    proofs.sort_by_key(|(at, _)| *at);
    keep_last(&mut proofs, MAX_PROOFS);
    while proofs.iter().map(|(_, proof)| proof.size()).sum::<usize>() > MAX_PROOF_BYTES {
        proofs.remove(0);
    }
    records.encode(PROOFS, &proofs);
    Ok(())
}

/// Returns the own user's recent proofs, oldest first, as a note carries them.
pub fn recent(records: &Records, now: u64) -> Result<Vec<u8>> {
    let mut out = Writer::default();
    for (at, proof) in records.decode::<Vec<(u64, Proof)>>(PROOFS)? {
        if now < at.saturating_add(PROOF_MILLIS) {
            out.bytes(proof.old).bytes(proof.new).bytes(proof.signature);
        }
    }
    Ok(out.0)
}

pub fn export(records: &Records) -> Result<Export> {
    let mut handovers = Vec::new();
    for (record, _) in records.with_prefix(HISTORIES) {
        let user = id_in(HISTORIES, record)?;
        handovers.extend(History::load(records, user)?.handovers.into_iter().map(|keys| (user, keys)));
    }
    handovers.truncate(MAX_EXPORTED_HANDOVERS);
    Ok(Export { handovers, proofs: records.decode(PROOFS)? })
}

/// Merges an export. The other device has read the group logs for longer, so its handovers prevail.
pub fn import(records: &mut Records, export: Export) -> Result<()> {
    for (user, keys) in export.handovers {
        let mut history = History::load(records, user)?;
        history.handovers.retain(|(from, _)| *from != keys.0);
        history.add_handover(keys);
        history.save(records, user);
    }
    export.proofs.into_iter().try_for_each(|(at, proof)| keep(records, proof, at))
}
