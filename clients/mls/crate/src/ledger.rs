//! A conversation's ledger: whom each own message was for, and who has decrypted it. It decides
//! what may be resent, from what this device has seen and never from the server's word.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::accounts::{is_sibling, is_signed, list_of};
use crate::error::Result;
use crate::group::Group;
use crate::identity::{Id, Key, digest};
use crate::records::{Records, decode_export, id_in, name};
use crate::spans::Spans;
use crate::trust::keep_last;
use crate::unseen::Unseen;

const AUDIENCES: &str = "audience/";
const READERS: &str = "reader/";
/// The conversation's last sequence when this device restored a backup. It has missed the notes before that.
const RESTORED: &str = "restored";
/// Beyond this, the audiences that were used longest ago are deleted.
const MAX_AUDIENCE_BYTES: usize = 4 << 20;
const MAX_READER_KEYS: usize = 64;

/// A user to whom a message was addressed.
#[derive(Default, Serialize, Deserialize)]
struct Addressee {
    /// The digest of the account key that was pinned at the time.
    account: Option<Id>,
    /// Whether the user had a device that sends no notes. Its delivery receipt counts instead.
    silent: bool,
}

#[derive(Default, Serialize, Deserialize)]
struct Audience {
    used: u64,
    users: BTreeMap<Id, Addressee>,
}

/// What a user's devices have reported.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Reader {
    have: Spans,
    /// Requested before any device of the user had confirmed their delivery.
    missed: Spans,
    /// The digests of the keys that have sent a note.
    keys: Vec<Id>,
}

#[derive(Serialize, Deserialize)]
struct Export {
    audiences: Vec<Audience>,
    readers: Vec<(Id, Reader)>,
}

/// A device's status note.
pub struct Note {
    pub have: Spans,
    pub want: Spans,
    pub unseen: Spans,
    /// Up to where the app has marked messages as read on that device. Only version 0.3 sends 0.
    pub read: u64,
    /// Its user's delivered watermark when it was stored.
    pub delivered: u64,
}

/// A device's request for an own message.
pub struct Request {
    pub user: Id,
    pub key: Key,
    pub audience: Id,
    pub seq: u64,
    /// When the message was sent, if its audience was recorded later.
    pub sent_at: Option<u64>,
}

pub enum Decision {
    Decline,
    Ask,
    Resend,
}

/// Reports whether none of a user's devices has ever confirmed a message.
fn lacks(records: &Records, user: Id, addressee: &Addressee, seq: u64) -> Result<bool> {
    let reader: Reader = records.decode(&name(READERS, user))?;
    Ok(!reader.have.contains(seq) && (!addressee.silent || reader.missed.contains(seq)))
}

fn store(records: &mut Records, audience: &Audience) -> Result<Id> {
    let id = digest(&postcard::to_vec(&audience.users)?);
    let record = name(AUDIENCES, id);
    if records.get(&record).is_none() || records.decode::<Audience>(&record)?.used < audience.used {
        records.encode(&record, audience);
    }
    Ok(id)
}

fn prune(records: &mut Records) {
    let used = |value: &[u8]| postcard::take_from_bytes::<u64>(value).map_or(0, |(used, _)| used);
    let mut all: Vec<_> = records.with_prefix(AUDIENCES).map(|(k, v)| (used(v), k.clone(), v.len())).collect();
    all.sort_unstable();
    let mut size = 0;
    for (_, record, bytes) in all.into_iter().rev() {
        size += bytes;
        if size > MAX_AUDIENCE_BYTES {
            records.delete(&record);
        }
    }
}

/// Stores the other users of a group, and the members without a device in it, and returns the ID of that audience.
pub fn audience(records: &mut Records, pins: &Records, group: &Group, me: Id, waiting: &[Id], now: u64) -> Result<Id> {
    let mut users: BTreeMap<Id, Addressee> = BTreeMap::new();
    for user in group.leaves.iter().map(|leaf| leaf.user).chain(waiting.iter().copied()) {
        users.entry(user).or_default();
    }
    for leaf in group.silent_leaves()? {
        let reader: Reader = records.decode(&name(READERS, leaf.user))?;
        users.entry(leaf.user).or_default().silent |= !reader.keys.contains(&digest(&leaf.key));
    }
    users.remove(&me);
    for (user, addressee) in &mut users {
        addressee.account = list_of(pins, *user)?.map(|list| digest(&list.account));
    }
    let id = store(records, &Audience { used: now, users })?;
    prune(records);
    Ok(id)
}

/// Records a device's note, and returns whether it is the first from that device.
pub fn record(records: &mut Records, user: Id, key: &Key, note: &Note) -> Result<bool> {
    let record = name(READERS, user);
    let old: Reader = records.decode(&record)?;
    let mut reader = old.clone();
    reader.have.merge(note.have.clone());
    reader.missed.merge(note.want.clone().within(note.delivered.saturating_add(1), u64::MAX));
    let first = !reader.keys.contains(&digest(key));
    if first {
        reader.keys.push(digest(key));
        keep_last(&mut reader.keys, MAX_READER_KEYS);
    }
    if reader != old {
        records.encode(&record, &reader);
    }
    Ok(first)
}

/// Records what a device's note reports as unseen, and returns a superset of the sequences whose state has changed.
pub fn record_unseen(records: &mut Records, user: Id, key: &Key, note: &Note) -> Result<Spans> {
    let old = Unseen::load(records, user)?;
    let mut unseen = old.clone();
    // A lost phone goes on decrypting until it is revoked, with nobody looking.
    let read = if note.read == 0 { u64::MAX } else { note.read };
    unseen.add_shown(note.have.clone().within(0, read));
    unseen.doubt(note.have.clone().within(1, records.decode(RESTORED)?));
    unseen.set(digest(key), note.unseen.clone());
    if unseen != old {
        unseen.save(records, user);
    }
    if unseen.reports == old.reports {
        return Ok(Spans::default());
    }
    let mut changed = old.all();
    changed.merge(unseen.all());
    Ok(changed)
}

/// Decides whether a device may have an own message again.
///
/// A signed device may, even if its user has confirmed the message, because the device that did so
/// may be lost. Anyone with the user's token can add any other device or publish another account
/// key, so those get only what was never confirmed, and only with the author's approval.
pub fn decide(records: &Records, pins: &Records, me: Id, q: &Request) -> Result<Decision> {
    if q.user == me {
        return Ok(if is_sibling(pins, me, &q.key)? { Decision::Resend } else { Decision::Decline });
    }
    let audience: Audience = records.decode(&name(AUDIENCES, q.audience))?;
    let Some(addressee) = audience.users.get(&q.user) else { return Ok(Decision::Decline) };
    if let Some(account) = addressee.account
        && is_signed(pins, q.user, &q.key, account, q.sent_at)?
    {
        return Ok(Decision::Resend);
    }
    Ok(if lacks(records, q.user, addressee, q.seq)? { Decision::Ask } else { Decision::Decline })
}

/// Returns the users of an audience who are not known to have a message. If the audience is unknown,
/// those are the users who report the message as unseen.
pub fn lacking(records: &Records, audience: Id, seq: u64) -> Result<Vec<Id>> {
    if records.get(&name(AUDIENCES, audience)).is_none() {
        let reports = Unseen::load_all(records)?.into_iter();
        return Ok(reports.filter(|(_, unseen)| unseen.contains(seq)).map(|(user, _)| user).collect());
    }
    let mut users = Vec::new();
    for (user, addressee) in records.decode::<Audience>(&name(AUDIENCES, audience))?.users {
        if lacks(records, user, &addressee, seq)? || Unseen::load(records, user)?.contains(seq) {
            users.push(user);
        }
    }
    Ok(users)
}

/// Returns the users of an audience, or `None` if it has been pruned.
pub fn addressees(records: &Records, audience: Id) -> Result<Option<Vec<Id>>> {
    let record = name(AUDIENCES, audience);
    let users = records.decode::<Audience>(&record)?.users.into_keys().collect();
    Ok(records.get(&record).is_some().then_some(users))
}

fn readers(records: &Records) -> Result<Vec<(Id, Reader)>> {
    records.with_prefix(READERS).map(|(record, _)| Ok((id_in(READERS, record)?, records.decode(record)?))).collect()
}

/// Forgets what was reported about the sequences after `last`.
pub fn rewind(records: &mut Records, last: u64) -> Result<()> {
    for (user, Reader { have, missed, keys }) in readers(records)? {
        let reader = Reader { have: have.within(0, last), missed: missed.within(0, last), keys };
        records.encode(&name(READERS, user), &reader);
    }
    for (user, mut unseen) in Unseen::load_all(records)? {
        unseen.rewind(last);
        unseen.save(records, user);
    }
    if records.decode::<u64>(RESTORED)? > last {
        records.encode(RESTORED, &last);
    }
    Ok(())
}

pub fn export(records: &Records) -> Result<Vec<u8>> {
    let audiences = records.with_prefix(AUDIENCES).map(|(record, _)| records.decode(record)).collect::<Result<_>>()?;
    Ok(postcard::to_vec(&(Export { audiences, readers: readers(records)? }, Unseen::load_all(records)?))?)
}

/// Exports some audiences, without what was reported.
pub fn export_audiences(records: &Records, ids: &[Id]) -> Result<Vec<u8>> {
    let known = ids.iter().map(|id| name(AUDIENCES, *id)).filter(|record| records.get(record).is_some());
    let audiences = known.map(|record| records.decode(&record)).collect::<Result<_>>()?;
    Ok(postcard::to_vec(&Export { audiences, readers: Vec::new() })?)
}

/// Merges the export of another of the user's devices. For a backup, `last` is the conversation's last sequence; otherwise 0.
pub fn import(records: &mut Records, bytes: &[u8], last: u64) -> Result<()> {
    let (export, reports): (Export, Vec<(Id, Unseen)>) = decode_export(bytes)?;
    for (user, imported) in reports {
        let mut unseen = Unseen::load(records, user)?;
        unseen.merge(imported, &records.decode::<Reader>(&name(READERS, user))?.keys);
        unseen.save(records, user);
    }
    for audience in export.audiences {
        store(records, &audience)?;
    }
    prune(records);
    for (user, imported) in export.readers {
        let record = name(READERS, user);
        let mut reader: Reader = records.decode(&record)?;
        reader.have.merge(imported.have);
        reader.missed.merge(imported.missed);
        let keys: Vec<Id> = imported.keys.into_iter().filter(|key| !reader.keys.contains(key)).collect();
        reader.keys.extend(keys);
        keep_last(&mut reader.keys, MAX_READER_KEYS);
        records.encode(&record, &reader);
    }
    if last > 0 { doubt(records, last) } else { Ok(()) }
}

/// Counts the confirmations up to a sequence, also those that arrive later, as unseen until they are shown.
/// Version 0.3 has not recorded what was shown, so the confirmations in its backups stand.
fn doubt(records: &mut Records, last: u64) -> Result<()> {
    records.encode(RESTORED, &last);
    for (user, mut unseen) in Unseen::load_all(records)? {
        unseen.doubt(records.decode::<Reader>(&name(READERS, user))?.have.within(1, last));
        unseen.save(records, user);
    }
    Ok(())
}
