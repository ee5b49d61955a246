//! Account keys: this user's secret one, and the pinned ones of all users, in the device scope.

use ed25519_dalek::SigningKey;
use openmls::prelude::*;
use serde::{Deserialize, Serialize};

use crate::device::Device;
use crate::device_list::{DeviceList, MAX_DEVICES};
use crate::error::{Result, Status::*, stored};
use crate::handover::{self, History, Proof};
use crate::identity::{Id, Key, Leaf, decimal, digest};
use crate::provider::Provider;
use crate::records::{Records, decode_export, name};
use crate::signed_keys::SignedKeys;
use crate::trust::{self, keep_last};

const PINS: &str = "account/";
/// The seed of the account key that is pinned for this device's user.
const SECRET: &str = "secret/account";
/// The seed of a new account key, until the server has taken a list that it signed.
const NEXT: &str = "secret/next";
/// The digest of the last account key whose seed this device has deleted.
const HELD: &str = "held";

/// Further users are not pinned. Evicting a pin instead would let a server replace a key unnoticed.
const MAX_PINS: usize = 20_000;
const MAX_FORMER: usize = 64;
const MAX_EXPORT: usize = 5 << 20;

#[derive(Clone, Serialize, Deserialize)]
pub struct Pin {
    /// The newest list, whose signatures were checked.
    pub list: Vec<u8>,
    /// The digests of the user's earlier account keys, oldest first.
    former: Vec<Id>,
    /// The digests of the safety numbers that count as verified.
    pub verified: Vec<Id>,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Pinned {
    Unchanged,
    First,
    Updated,
    Replaced,
    Older,
}

#[derive(Serialize, Deserialize)]
struct Export {
    secret: Option<Key>,
    pins: Vec<Pin>,
}

impl Pin {
    pub fn load(records: &Records, user: Id) -> Result<Option<Self>> {
        records.decode(&name(PINS, user))
    }

    pub fn save(&self, records: &mut Records, user: Id) {
        records.encode(&name(PINS, user), &Some(self));
    }

    pub fn parsed(&self) -> Result<DeviceList> {
        stored("device list", || DeviceList::parse(&self.list))
    }

    /// Returns the digests of the former account keys and the current one, oldest first.
    fn keys(&self) -> Result<Vec<Id>> {
        Ok([&self.former[..], &[digest(&self.parsed()?.account)]].concat())
    }

    /// Takes a verified list unless it is older than the pinned one.
    fn advance(&mut self, bytes: &[u8]) -> Result<Pinned> {
        let (old, new) = (self.parsed()?, DeviceList::parse(bytes)?);
        let same_key = old.account == new.account;
        if self.list == bytes {
            return Ok(Pinned::Unchanged);
        }
        if same_key && new.number <= old.number || !same_key && self.former.contains(&digest(&new.account)) {
            return Ok(Pinned::Older);
        }
        self.list = bytes.to_vec();
        if same_key {
            return Ok(Pinned::Updated);
        }
        self.former.push(digest(&old.account));
        keep_last(&mut self.former, MAX_FORMER);
        Ok(Pinned::Replaced)
    }
}

/// Returns a user's pinned list.
pub fn list_of(records: &Records, user: Id) -> Result<Option<DeviceList>> {
    Pin::load(records, user)?.map(|pin| pin.parsed()).transpose()
}

pub fn signed_keys(records: &Records, me: Id) -> Result<SignedKeys> {
    SignedKeys::load(records, list_of(records, me)?.as_ref())
}

/// Returns the leaves whose user has a pinned list that does not name them.
pub fn unlisted(records: &Records, leaves: impl IntoIterator<Item = Leaf>) -> Result<Vec<Leaf>> {
    let mut found = Vec::new();
    for leaf in leaves {
        if list_of(records, leaf.user)?.is_some_and(|list| !list.devices.contains(&leaf.key)) {
            found.push(leaf);
        }
    }
    Ok(found)
}

fn seed(records: &Records, record: &str) -> Option<Key> {
    records.get(record).and_then(|seed| seed.try_into().ok())
}

pub fn holds_secret(records: &Records) -> bool {
    seed(records, SECRET).is_some()
}

fn public(seed: &Key) -> Key {
    SigningKey::from_bytes(seed).verifying_key().to_bytes()
}

/// Reports whether a device is listed under an account key, or under one to which that was handed over.
/// With `pinned_by`, a key of that chain must also have been pinned by that time.
pub fn is_signed(records: &Records, user: Id, key: &Key, account: Id, pinned_by: Option<u64>) -> Result<bool> {
    let Some(pin) = Pin::load(records, user)? else { return Ok(false) };
    let (list, history) = (pin.parsed()?, History::load(records, user)?);
    let current = digest(&list.account);
    let in_time = pinned_by.is_none_or(|by| history.was_pinned(current, by, &pin.former));
    Ok(list.devices.contains(key) && history.leads(account, current) && in_time)
}

/// Reports whether a device of the own user is signed by a key that this device can vouch for.
/// Being listed together is not enough: anyone with the token can list both under a key of their own.
pub fn is_sibling(records: &Records, me: Id, key: &Key) -> Result<bool> {
    match seed(records, SECRET).map(|seed| digest(&public(&seed))).or(records.decode(HELD)?) {
        Some(account) => is_signed(records, me, key, account, None),
        None => Ok(false),
    }
}

/// Keeps the one secret that belongs to the own pinned account key, if there is one.
fn settle_secret(records: &mut Records, account: Key, imported: Option<Key>) {
    let matches = |seed: &Key| public(seed) == account;
    if let Some(old) = seed(records, SECRET).filter(|seed| !matches(seed)) {
        records.encode(HELD, &Some(digest(&public(&old))));
    }
    let next = seed(records, NEXT).filter(matches);
    if next.is_some() {
        records.delete(NEXT);
    }
    match seed(records, SECRET).filter(matches).or(next).or(imported.filter(matches)) {
        Some(seed) => records.set(SECRET, seed.to_vec()),
        None => records.delete(SECRET),
    }
}

/// Signs the own user's next list. Only a holder of the account key carries over the listed devices:
/// any other list may be an attacker's.
pub fn sign_list(device: &mut Device, new_key: bool, add: &[Key], remove: &[Key]) -> Result<Vec<u8>> {
    let me = device.identity()?.leaf;
    let (current, secret) = (list_of(&device.records, me.user)?, seed(&device.records, SECRET));
    let number = current.as_ref().map_or(0, |list| list.number);
    let number =
        if new_key { 1 } else { number.checked_add(1).ok_or_else(|| State.error("no list number is left"))? };
    let mut devices = current.filter(|_| secret.is_some()).map(|list| list.devices).unwrap_or_default();
    devices.retain(|key| *key != me.key && !add.contains(key));
    devices.extend(add.iter().filter(|key| **key != me.key).chain([&me.key]));
    devices.retain(|key| !remove.contains(key));
    keep_last(&mut devices, MAX_DEVICES);
    let seed = match (new_key, seed(&device.records, NEXT)) {
        (false, _) => secret.ok_or_else(|| State.error("this device does not hold the account key"))?,
        (true, Some(next)) => next,
        (true, None) => Provider::default().rand().random_array()?,
    };
    if new_key {
        device.records.set(NEXT, seed.to_vec());
    }
    Ok(DeviceList::sign(me.user, number, &devices, &SigningKey::from_bytes(&seed), &device.identity()?.key))
}

/// Pins a list from the server. A contact's first account key counts as replaced if none of the
/// devices that were seen for that contact has signed it.
pub fn pin(device: &mut Device, user: Id, bytes: &[u8], now: u64) -> Result<Pinned> {
    let (me, old) = (device.identity()?.leaf, Pin::load(&device.records, user)?);
    if old.as_ref().is_some_and(|pin| pin.list == bytes) {
        return Ok(Pinned::Unchanged);
    }
    let list = DeviceList::verify(bytes, user)?;
    let (account, mut history) = (digest(&list.account), History::load(&device.records, user)?);
    let old_list = old.as_ref().map(|pin| pin.list.clone());
    let (outcome, pin) = match old {
        Some(_) if history.successor(account).is_some() => return Ok(Pinned::Older),
        Some(mut pin) => (pin.advance(bytes)?, pin),
        None if user != me.user && device.records.with_prefix(PINS).count() >= MAX_PINS => {
            return Ok(Pinned::Unchanged);
        }
        None => {
            let stranger = list.author != me.key && trust::is_new_key(&device.records, user, &list.author)?;
            let pin = Pin { list: bytes.to_vec(), former: Vec::new(), verified: Vec::new() };
            (if stranger { Pinned::Replaced } else { Pinned::First }, pin)
        }
    };
    if outcome == Pinned::Older {
        return Ok(outcome);
    }
    if outcome != Pinned::Updated {
        if let Some(old) = old_list.filter(|_| user == me.user)
            && let Some(proof) = Proof::make(device.identity()?, &old, bytes)?
            && history.add_handover(proof.keys()?)
        {
            handover::keep(&mut device.records, proof, now)?;
        }
        history.add_pin(account, now);
        history.save(&mut device.records, user);
    }
    if user == me.user {
        let mut known = signed_keys(&device.records, user)?;
        known.add_pinned(&list);
        known.save(&mut device.records);
        settle_secret(&mut device.records, list.account, None);
    }
    pin.save(&mut device.records, user);
    device.pins_changed += 1;
    Ok(outcome)
}

/// Records the handovers in a user's note. If the pinned key was handed over, this pins the one that
/// follows from it, because the server may be showing a list that a thief has signed with the old key.
pub fn take_handovers(device: &mut Device, user: Id, bytes: &[u8], now: u64) -> Result<Pinned> {
    let mut history = History::load(&device.records, user)?;
    let (mut claimed, mut taken) = (history.clone(), Vec::new());
    for proof in Proof::read_all(bytes)? {
        let keys = proof.keys()?;
        if claimed.add_handover(keys) {
            proof.verify(user)?;
            taken.push((keys, proof));
        }
    }
    let pinned = Pin::load(&device.records, user)?.map(|pin| pin.keys()).transpose()?.unwrap_or_default();
    taken.retain(|(keys, _)| claimed.agrees(keys.0, &pinned) && history.add_handover(*keys));
    if taken.is_empty() {
        return Ok(Pinned::Unchanged);
    }
    history.save(&mut device.records, user);
    let mut outcome = Pinned::Updated;
    for ((_, to), proof) in taken {
        if pinned.last().is_some_and(|current| *current != to && history.leads(*current, to))
            && pin(device, user, &proof.new, now)? == Pinned::Replaced
        {
            outcome = Pinned::Replaced;
        }
        if user == device.identity()?.leaf.user {
            handover::keep(&mut device.records, proof, now)?;
        }
    }
    Ok(outcome)
}

/// Returns the six digits that both devices of a link show.
pub fn link_number(device: &Device, secret: &[u8]) -> Result<String> {
    let list = list_of(&device.records, device.identity()?.leaf.user)?;
    let list = list.ok_or_else(|| State.error("the user has no account key"))?;
    Ok(decimal(&digest(&[b"parley link number\0", &list.account[..], secret].concat())[..8], 6))
}

/// Exports the secret and the pins. If not all fit, the own one and the verified ones go first.
pub fn export(device: &Device) -> Result<Vec<u8>> {
    let own = name(PINS, device.identity()?.leaf.user);
    let mut pins = Vec::new();
    for (record, value) in device.records.with_prefix(PINS) {
        let pin: Option<Pin> = device.records.decode(record)?;
        pins.extend(pin.map(|pin| ((*record != own, pin.verified.is_empty()), value.len(), pin)));
    }
    pins.sort_by_key(|(rank, ..)| *rank);
    let mut size = 0;
    let fitting = pins.into_iter().map_while(|(_, bytes, pin)| {
        size += bytes;
        (size <= MAX_EXPORT).then_some(pin)
    });
    let export = Export { secret: seed(&device.records, SECRET), pins: fitting.collect() };
    Ok(postcard::to_vec(&(export, handover::export(&device.records)?))?)
}

/// Reports whether an export has the secret of one of the user's account keys, or of one to which that was handed over.
pub fn check_export(device: &Device, bytes: &[u8], account: &Key) -> Result<bool> {
    let (export, _): (Export, handover::Export) = decode_export(bytes)?;
    let history = History::load(&device.records, device.identity()?.leaf.user)?;
    Ok(export.secret.is_some_and(|seed| history.leads(digest(account), digest(&public(&seed)))))
}

/// Merges an export of another of the user's devices, and returns the users whose account key has
/// been replaced since. That device has known its contacts for longer, so this one's pins go on top.
pub fn import(device: &mut Device, bytes: &[u8], from_backup: bool) -> Result<Vec<Id>> {
    let me = device.identity()?.leaf;
    let (export, handovers): (Export, handover::Export) = decode_export(bytes)?;
    let (mut merged, mut replaced) = (Vec::new(), Vec::new());
    let (mut known, held) = (signed_keys(&device.records, me.user)?, holds_secret(&device.records));
    for mut pin in export.pins.into_iter().take(MAX_PINS) {
        let exported = DeviceList::parse(&pin.list)?;
        let user = exported.user;
        if let Some(local) = Pin::load(&device.records, user)? {
            if pin.advance(&local.list)? == Pinned::Replaced {
                replaced.push(user);
            }
            let former: Vec<Id> = local.former.into_iter().filter(|key| !pin.former.contains(key)).collect();
            pin.former.extend(former);
            keep_last(&mut pin.former, MAX_FORMER);
            if !local.verified.is_empty() {
                pin.verified = local.verified;
            }
        }
        merged.push((exported, pin.parsed()?, pin));
    }

    // No input can cause a failure from here on.
    handover::import(&mut device.records, handovers)?;
    for (exported, list, pin) in merged {
        pin.save(&mut device.records, list.user);
        if list.user == me.user {
            settle_secret(&mut device.records, list.account, export.secret);
            known.add_pinned(&list);
            known.add_imported(&exported, from_backup, !held && holds_secret(&device.records));
            known.save(&mut device.records);
        }
    }
    device.pins_changed += 1;
    Ok(replaced)
}
