//! Decodes requests, runs them on the loaded scopes, and encodes the results.

use std::collections::BTreeMap;

use crate::commit::{self, Add};
use crate::conversation::Conversation;
use crate::device::Device;
use crate::error::{Result, Status::*};
use crate::fields::{Reader, Writer};
use crate::identity::{Id, Key, Leaf, digest, user_hash};
use crate::records::Records;
use crate::spans::Spans;
use crate::trust::{self, Safety};
use crate::{accounts, direct_note, handover, ledger, message};

const DEVICE_SCOPE: Id = [0; 16];

// The values of HandshakeType in the protocol.
const CREATE: u64 = 1;
const COMMIT: u64 = 2;
const JOIN: u64 = 3;

// The outcomes of "process".
const APPLIED: u64 = 1;
const REMOVED: u64 = 2;
const INVALID: u64 = 3;

#[derive(Default)]
pub struct Client {
    device: Option<Device>,
    conversations: BTreeMap<Id, Conversation>,
}

struct Request<'a> {
    op: &'a str,
    scope: Id,
    millis: u64,
    args: Reader<'a>,
}

impl Client {
    pub fn run(&mut self, mut args: Reader, out: &mut Writer) -> Result<()> {
        let mut request = Request { op: args.text()?, scope: args.array()?, millis: args.number()?, args };
        web_time::set(request.millis);
        let Request { op, scope, args, .. } = &mut request;
        match *op {
            "load" => self.load(*scope, Records::read(args)?)?,
            "unload" if *scope == DEVICE_SCOPE => self.device = None,
            "unload" => drop(self.conversations.remove(scope)),
            "flush" => self.flush(out)?,
            "user_hash" => _ = out.bytes(user_hash(args.bytes()?)),
            "digest" => _ = out.bytes(digest(args.bytes()?)),
            "header" => {
                let message = message::ciphertext(args.bytes()?)?;
                out.bytes(message.group_id().as_slice()).number(message.epoch().as_u64());
            }
            _ => {
                let device = self.device.as_mut().ok_or_else(|| State.error("the device scope is not loaded"))?;
                match self.conversations.get_mut(scope) {
                    Some(conversation) => on_conversation(conversation, device, request, out)?,
                    None if *scope == DEVICE_SCOPE => on_device(device, request, out)?,
                    None => return Err(State.error("the conversation's scope is not loaded")),
                }
            }
        }
        Ok(())
    }

    fn load(&mut self, scope: Id, records: Records) -> Result<()> {
        if scope == DEVICE_SCOPE {
            State.unless(self.device.is_none(), "the device scope is already loaded")?;
            self.device = Some(Device::load(records)?);
        } else {
            State.unless(!self.conversations.contains_key(&scope), "the conversation's scope is already loaded")?;
            self.conversations.insert(scope, Conversation::new(scope, records));
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Writer) -> Result<()> {
        self.conversations.values_mut().try_for_each(Conversation::save_ratchets)?;
        if let Some(device) = &mut self.device {
            device.records.flush(&DEVICE_SCOPE, out);
        }
        for (scope, conversation) in &mut self.conversations {
            conversation.records.flush(scope, out);
        }
        Ok(())
    }
}

fn on_device(device: &mut Device, request: Request, out: &mut Writer) -> Result<()> {
    let Request { op, millis, mut args, .. } = request;
    match op {
        "create_device" => _ = out.bytes(device.create(user_hash(args.bytes()?), args.array()?)?.leaf.key),
        "device" => device.identity.iter().for_each(|me| me.leaf.write(out)),
        "key_packages" => _ = out.list(&device.key_packages(args.number()?, args.number()? != 0, millis / 1000)?),
        "account" => {
            let me = device.identity()?.leaf;
            if let Some(pin) = accounts::Pin::load(&device.records, me.user)? {
                let list = pin.parsed()?;
                out.bytes(list.account).bytes(&pin.list).number(accounts::holds_secret(&device.records).into());
                out.number(list.devices.contains(&me.key).into()).list(&list.devices);
                let known = accounts::signed_keys(&device.records, me.user)?;
                out.list(&known.seen).list(&known.holders).list(&known.unvouched(&list));
            }
        }
        "sign_list" => {
            let new_key = args.number()? != 0;
            let (add, remove): (Vec<Key>, Vec<Key>) = (args.list(Reader::array)?, args.list(Reader::array)?);
            out.bytes(accounts::sign_list(device, new_key, &add, &remove)?);
        }
        "pin" => _ = out.number(accounts::pin(device, user_hash(args.bytes()?), args.bytes()?, millis)? as u64),
        "handovers" => _ = out.bytes(handover::recent(&device.records, millis)?),
        "take_handovers" => {
            out.number(accounts::take_handovers(device, args.array()?, args.bytes()?, millis)? as u64);
        }
        "is_sibling" => {
            out.number(accounts::is_sibling(&device.records, device.identity()?.leaf.user, &args.array()?)?.into());
        }
        "link_number" => _ = out.bytes(accounts::link_number(device, args.bytes()?)?),
        "check_accounts" => _ = out.number(accounts::check_export(device, args.bytes()?, &args.array()?)?.into()),
        "sign_note" => {
            _ = out.bytes(direct_note::sign(device.identity()?, args.array()?, args.array()?, args.bytes()?))
        }
        "open_note" => {
            let (sender, payload) = direct_note::open(args.array()?, device.identity()?.leaf.user, args.bytes()?)?;
            let list = accounts::list_of(&device.records, sender.user)?;
            sender.write(out);
            out.number(list.is_some_and(|list| list.devices.contains(&sender.key)).into()).bytes(payload);
        }
        "export_accounts" => _ = out.bytes(accounts::export(device)?),
        "import_accounts" => _ = out.list(&accounts::import(device, args.bytes()?, args.number()? != 0)?),
        _ => return Err(State.error(format!("{op} is not an operation on the device scope"))),
    }
    Ok(())
}

fn on_conversation(c: &mut Conversation, device: &mut Device, request: Request, out: &mut Writer) -> Result<()> {
    let Request { op, scope, millis, mut args } = request;
    match op {
        "info" => {
            out.number(c.has_pending().into());
            if c.has_group() {
                let group = c.group()?;
                out.bytes(group.id()).number(group.epoch()).bytes(group.mls.epoch_authenticator().as_slice());
                out.bytes(group.roster).number(group.sent).number(group.since);
            }
        }
        "leaves" => write_leaves(&c.group()?.leaves, out),
        "commit" => make_commit(c, &scope, device, args, millis / 1000, out)?,
        "confirm" => _ = out.list(&c.confirm(device, millis)?),
        "abandon" => c.abandon(),
        "process" => {
            c.group()?;
            match c.process(device, args.bytes()?, args.bytes()?, millis) {
                Ok(Some(changed)) => out.number(APPLIED).bytes("").list(&changed),
                Ok(None) => out.number(REMOVED),
                Err(error) if error.status == Invalid => out.number(INVALID).bytes(error.message),
                Err(error) => return Err(error),
            };
        }
        "welcome" => _ = out.list(&c.welcome(device, args.bytes()?, args.bytes()?, args.bytes()?, millis)?),
        "drop" => c.drop_group(),
        "encrypt" => _ = out.bytes(c.advance(|group| group.encrypt(device.identity()?, args.bytes()?))?),
        "decrypt" => {
            let (sender, plaintext) = c.advance(|group| group.decrypt(args.bytes()?))?;
            out.bytes(sender.user).bytes(sender.device).bytes(plaintext).bytes(sender.key);
        }
        "safety_number" => {
            let safety = safety(c, device, user_hash(args.bytes()?))?;
            out.bytes(&safety.number).number(safety.check(&c.records)? as u64);
        }
        "verify" => match (user_hash(args.bytes()?), args.number()?) {
            (user, 0) => trust::unverify(&mut c.records, &mut device.records, user)?,
            (user, _) => safety(c, device, user)?.verify(&mut c.records, &mut device.records)?,
        },
        "unlisted" => write_leaves(&accounts::unlisted(&device.records, c.group()?.leaves.iter().copied())?, out),
        "standing" => {
            let user = args.array()?;
            let leaves = c.group()?.leaves.iter().copied().filter(|leaf| leaf.user == user);
            let listed = accounts::unlisted(&device.records, leaves)?.is_empty();
            out.number(accounts::list_of(&device.records, user)?.map_or(0, |_| 1 + u64::from(listed)));
        }
        _ => on_ledger(c, device, Request { op, scope, millis, args }, out)?,
    }
    Ok(())
}

fn on_ledger(c: &mut Conversation, device: &Device, request: Request, out: &mut Writer) -> Result<()> {
    let Request { op, millis, mut args, .. } = request;
    match op {
        "audience" => {
            let waiting: Vec<Id> = args.list(|args| Ok(user_hash(args.bytes()?)))?;
            out.bytes(c.audience(device, &waiting, millis)?);
        }
        "record_note" => {
            let (user, key) = (args.array()?, args.array()?);
            let (have, want, unseen) = (Spans::read(&mut args)?, Spans::read(&mut args)?, Spans::read(&mut args)?);
            let note = ledger::Note { have, want, unseen, delivered: args.number()?, read: args.number()? };
            if ledger::record(&mut c.records, user, &key, &note)? {
                c.last_audience = None;
            }
            ledger::record_unseen(&mut c.records, user, &key, &note)?.write(out);
        }
        "decide" => {
            let (audience, seq, key): (Id, u64, Key) = (args.array()?, args.number()?, args.array()?);
            let user = match args.bytes()? {
                [] => c.group()?.leaves.iter().find(|leaf| leaf.key == key).map(|leaf| leaf.user),
                user => Some(user.try_into()?),
            };
            let user = user.ok_or_else(|| NoUser.error("the device is not in the group"))?;
            let request = ledger::Request { user, key, audience, seq, sent_at: (millis > 0).then_some(millis) };
            out.number(ledger::decide(&c.records, &device.records, device.identity()?.leaf.user, &request)? as u64);
        }
        "lacking" => _ = out.list(&ledger::lacking(&c.records, args.array()?, args.number()?)?),
        "addressees" => {
            let users = ledger::addressees(&c.records, args.array()?)?;
            out.number(u64::from(users.is_some())).list(&users.unwrap_or_default());
        }
        "rewind" => ledger::rewind(&mut c.records, args.number()?)?,
        "export_ledger" => {
            let only: Vec<Id> = args.list(Reader::array)?;
            out.bytes(if only.is_empty() {
                ledger::export(&c.records)?
            } else {
                ledger::export_audiences(&c.records, &only)?
            });
        }
        "import_ledger" => {
            ledger::import(&mut c.records, args.bytes()?, args.number()?)?;
            c.last_audience = None;
        }
        _ => return Err(State.error(format!("{op} is not an operation on a conversation"))),
    }
    Ok(())
}

fn write_leaves(leaves: &[Leaf], out: &mut Writer) {
    out.number(leaves.len() as u64);
    leaves.iter().for_each(|leaf| leaf.write(out));
}

fn safety(c: &mut Conversation, device: &Device, user: Id) -> Result<Safety> {
    Safety::new(&device.records, &c.group()?.leaves, device.identity()?.leaf.user, user)
}

fn make_commit(
    c: &mut Conversation,
    id: &Id,
    device: &Device,
    mut args: Reader,
    now: u64,
    out: &mut Writer,
) -> Result<()> {
    let (kind, group_info, tree, roster) = (args.number()?, args.bytes()?, args.bytes()?, args.bytes()?);
    let adds: Vec<Add> = args.list(|args| {
        Ok(Add { user: user_hash(args.bytes()?), device: args.array()?, key: args.bytes()?, package: args.bytes()? })
    })?;
    let remove: Vec<&[u8]> = args.list(Reader::bytes)?;
    let me = device.identity()?;
    State.unless(!c.has_pending(), "a commit is already pending")?;
    let (next, handshake) = match kind {
        CREATE => commit::create(id, me, &adds, now)?,
        COMMIT => commit::commit(c.take_group()?, me, &adds, &remove, now)?,
        JOIN if adds.is_empty() && remove.is_empty() => commit::join(me, group_info, tree, roster)?,
        JOIN => return Err(Invalid.error("a join cannot add or remove devices")),
        _ => return Err(Invalid.error(format!("unknown handshake type {kind}"))),
    };
    handshake.write(&next, me, out)?;
    c.set_pending(next)
}
