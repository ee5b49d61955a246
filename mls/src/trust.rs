//! Safety numbers, and the detection of changed keys.

use std::collections::{BTreeMap, btree_map::Entry};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha512};

use crate::error::{Result, Status::NoUser};
use crate::identity::{Id, Key, Leaf, digest};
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

fn keep_last<T>(items: &mut Vec<T>, count: usize) {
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
            let record = match contacts.entry(format!("contacts/{}", hash[0] % CONTACT_RECORDS)) {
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

/// Returns 60 digits: each 5 are 40 bits, modulo 100,000, of one SHA-512 over both users and
/// their keys. `leaves` is sorted.
pub fn safety_number(leaves: &[Leaf], mut users: [Id; 2]) -> Result<String> {
    users.sort_unstable();
    let mut hash = Sha512::new_with_prefix(b"parley safety number\0");
    for user in users {
        let keys: Vec<Key> = leaves.iter().filter(|leaf| leaf.user == user).map(|leaf| leaf.key).collect();
        NoUser.unless(!keys.is_empty(), "the user has no device in the group")?;
        hash.update(user);
        hash.update((keys.len() as u32).to_be_bytes());
        hash.update(keys.as_flattened());
    }
    let digits = |bytes: &[u8]| format!("{:05}", bytes.iter().fold(0, |n, byte| n << 8 | u64::from(*byte)) % 100_000);
    Ok(hash.finalize().chunks_exact(5).map(digits).collect())
}

pub fn check(conversation: &Records, user: Id, number: &str) -> Result<Trust> {
    let users: Vec<User> = conversation.decode(USERS)?;
    Ok(match users.iter().find(|known| known.hash == user).and_then(|known| known.verified) {
        None => Trust::Unverified,
        Some(verified) if verified == digest(number.as_bytes()) => Trust::Verified,
        Some(_) => Trust::Changed,
    })
}

/// Sets or clears the safety number that was verified with a user.
pub fn verify(conversation: &mut Records, user: Id, number: Option<&str>) -> Result<()> {
    let mut users: Vec<User> = conversation.decode(USERS)?;
    if let Some(known) = users.iter_mut().find(|known| known.hash == user) {
        known.verified = number.map(|number| digest(number.as_bytes()));
        conversation.encode(USERS, &users);
    }
    Ok(())
}
