//! Safety numbers, and the detection of changed keys.

use std::collections::{BTreeMap, btree_map::Entry};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha512};

use crate::accounts::{Pin, list_of, unlisted};
use crate::device_list::DeviceList;
use crate::error::{Result, Status::NoUser, Status::State};
use crate::identity::{Id, Key, Leaf, decimal, digest};
use crate::records::Records;

/// In a conversation's scope: its current and former users, longest absent first.
const USERS: &str = "users";
const MAX_USERS: usize = 8192;

/// The device scope has the contacts of all conversations, in this many records.
const CONTACT_RECORDS: u8 = 64;
const MAX_CONTACTS_PER_RECORD: usize = 256;
const MAX_CONTACT_KEYS: usize = 64;

#[derive(Serialize, Deserialize)]
struct User {
    hash: Id,
    /// The digest of the user's sorted keys, when they last had any in the group.
    keys: Id,
    /// The digest of the safety number that was verified.
    verified: Option<Id>,
}

#[derive(Serialize, Deserialize)]
struct Contact {
    hash: Id,
    /// The digests of the keys seen in any conversation, oldest first.
    keys: Vec<Id>,
}

pub enum Trust {
    Unverified,
    Verified,
    Changed,
}

pub fn keep_last<T>(items: &mut Vec<T>, count: usize) {
    items.drain(..items.len().saturating_sub(count));
}

/// Records the keys in a new epoch's sorted leaves, and returns the users whose keys changed.
/// This device is in every epoch with the same key, so it never causes a change itself.
pub fn observe(conversation: &mut Records, device: &mut Records, leaves: &[Leaf]) -> Result<Vec<Id>> {
    let mut present: BTreeMap<Id, Vec<Key>> = BTreeMap::new();
    for leaf in leaves {
        present.entry(leaf.user).or_default().push(leaf.key);
    }
    let users: Vec<User> = conversation.decode(USERS)?;
    let (known, mut users): (Vec<_>, Vec<_>) = users.into_iter().partition(|user| present.contains_key(&user.hash));
    let known: BTreeMap<Id, User> = known.into_iter().map(|user| (user.hash, user)).collect();

    let (mut changed, mut contacts) = (Vec::new(), BTreeMap::new());
    for (hash, keys) in present {
        let before = known.get(&hash);
        let user = User { hash, keys: digest(keys.as_flattened()), verified: before.and_then(|user| user.verified) };
        if before.is_none_or(|before| before.keys != user.keys) {
            let record = match contacts.entry(contact_record(hash)) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    let record = device.decode(entry.key())?;
                    entry.insert(record)
                }
            };
            if remember(record, hash, &keys) || before.is_some() {
                changed.push(hash);
            }
        }
        users.push(user);
    }

    // Nothing can fail from here on.
    keep_last(&mut users, MAX_USERS);
    conversation.encode(USERS, &users);
    for (name, record) in contacts {
        device.encode(&name, &record);
    }
    Ok(changed)
}

/// Adds keys to a contact, and reports whether the contact was known and one of the keys was not.
fn remember(contacts: &mut Vec<Contact>, hash: Id, keys: &[Key]) -> bool {
    let keys: Vec<Id> = keys.iter().map(|key| digest(key)).collect();
    let position = contacts.iter().position(|contact| contact.hash == hash);
    let mut seen = position.map(|position| contacts.remove(position).keys).unwrap_or_default();
    let unknown = !seen.is_empty() && keys.iter().any(|key| !seen.contains(key));
    seen.retain(|key| !keys.contains(key));
    seen.extend(keys);
    keep_last(&mut seen, MAX_CONTACT_KEYS);
    contacts.push(Contact { hash, keys: seen });
    keep_last(contacts, MAX_CONTACTS_PER_RECORD);
    unknown
}

/// Reports whether a contact was seen in a conversation, and never with this key.
pub fn is_new_key(device: &Records, user: Id, key: &Key) -> Result<bool> {
    let contacts: Vec<Contact> = device.decode(&contact_record(user))?;
    Ok(contacts.iter().any(|contact| contact.hash == user && !contact.keys.contains(&digest(key))))
}

fn contact_record(user: Id) -> String {
    format!("contacts/{}", user[0] % CONTACT_RECORDS)
}

/// Returns 60 digits: each 5 are 40 bits, modulo 100,000, of one SHA-512 over both users and their keys.
fn digits(label: &[u8], mut users: [(Id, Vec<Key>); 2]) -> String {
    users.sort_unstable();
    let mut hash = Sha512::new_with_prefix(label);
    for (user, keys) in users {
        hash.update(user);
        hash.update((keys.len() as u32).to_be_bytes());
        hash.update(keys.as_flattened());
    }
    hash.finalize().as_chunks::<5>().0.iter().map(|bytes| decimal(bytes, 5)).collect()
}

/// The safety number of this device's user and another one.
pub struct Safety {
    user: Id,
    pub number: String,
    /// If both users have an account key: the other's pin, and the number without unlisted devices.
    pinned: Option<(Pin, String)>,
    /// The other user has a device that their account key has not signed. The number would match on
    /// that device's screen, whoever holds it and whoever holds the account key, so it proves nothing.
    unsigned: bool,
}

impl Safety {
    /// With two account keys, the number covers them and the leaves that they have not signed, so it
    /// is constant while all devices are linked. Otherwise it covers all leaves. `leaves` is sorted.
    pub fn new(device: &Records, leaves: &[Leaf], me: Id, user: Id) -> Result<Self> {
        let keys = |user: Id| leaves.iter().filter(move |leaf| leaf.user == user).map(|leaf| leaf.key);
        let unsigned = !unlisted(device, leaves.iter().copied().filter(|leaf| leaf.user == user))?.is_empty();
        let (Some(mine), Some(pin)) = (list_of(device, me)?, Pin::load(device, user)?) else {
            let users = [me, user].map(|user| (user, keys(user).collect::<Vec<_>>()));
            NoUser.unless(users.iter().all(|(_, keys)| !keys.is_empty()), "the user has no device in the group")?;
            return Ok(Self { user, number: digits(b"parley safety number\0", users), pinned: None, unsigned });
        };
        let lists = [mine, pin.parsed()?];
        let number = |with_unlisted: bool| {
            let covered = |list: &DeviceList| {
                let unlisted = keys(list.user).filter(|key| with_unlisted && !list.devices.contains(key));
                (list.user, [list.account].into_iter().chain(unlisted).collect())
            };
            digits(b"parley account safety number\0", lists.each_ref().map(covered))
        };
        Ok(Self { user, number: number(true), pinned: Some((pin, number(false))), unsigned })
    }

    pub fn check(&self, conversation: &Records) -> Result<Trust> {
        let users: Vec<User> = conversation.decode(USERS)?;
        let mut marks: Vec<Id> = users.iter().filter(|u| u.hash == self.user).filter_map(|u| u.verified).collect();
        marks.extend(self.pinned.iter().flat_map(|(pin, _)| &pin.verified));
        Ok(if !self.unsigned && marks.contains(&digest(self.number.as_bytes())) {
            Trust::Verified
        } else if marks.is_empty() {
            Trust::Unverified
        } else {
            Trust::Changed
        })
    }

    /// Marks the number as verified: in all conversations if it covers account keys, otherwise in this one.
    pub fn verify(self, conversation: &mut Records, device: &mut Records) -> Result<()> {
        State.unless(!self.unsigned, "the user has a device that their account key has not signed")?;
        let mark = digest(self.number.as_bytes());
        mark_in_conversation(conversation, self.user, self.pinned.is_none().then_some(mark))?;
        if let Some((mut pin, linked)) = self.pinned {
            pin.verified = vec![mark, digest(linked.as_bytes())];
            pin.save(device, self.user);
        }
        Ok(())
    }
}

pub fn unverify(conversation: &mut Records, device: &mut Records, user: Id) -> Result<()> {
    let pin = Pin::load(device, user)?;
    mark_in_conversation(conversation, user, None)?;
    if let Some(mut pin) = pin {
        pin.verified.clear();
        pin.save(device, user);
    }
    Ok(())
}

fn mark_in_conversation(conversation: &mut Records, user: Id, mark: Option<Id>) -> Result<()> {
    let mut users: Vec<User> = conversation.decode(USERS)?;
    if let Some(known) = users.iter_mut().find(|known| known.hash == user) {
        known.verified = mark;
        conversation.encode(USERS, &users);
    }
    Ok(())
}
