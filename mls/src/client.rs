//! Decodes requests, runs them on the loaded scopes, and encodes the results.

use std::collections::BTreeMap;

use crate::commit::{self, Add};
use crate::conversation::Conversation;
use crate::device::Device;
use crate::error::{Result, Status::*};
use crate::fields::{Reader, Writer};
use crate::identity::{Id, digest, user_hash};
use crate::records::Records;
use crate::{message, trust};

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
        "leaves" => {
            let leaves = &c.group()?.leaves;
            out.number(leaves.len() as u64);
            leaves.iter().for_each(|leaf| leaf.write(out));
        }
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
            let (user, sender, plaintext) = c.advance(|group| group.decrypt(args.bytes()?))?;
            out.bytes(user).bytes(sender).bytes(plaintext);
        }
        "safety_number" => {
            let user = user_hash(args.bytes()?);
            let number = safety_number(c, device, user)?;
            out.bytes(&number).number(trust::check(&c.records, user, &number)? as u64);
        }
        "verify" => {
            let user = user_hash(args.bytes()?);
            let number = (args.number()? != 0).then(|| safety_number(c, device, user)).transpose()?;
            trust::verify(&mut c.records, user, number.as_deref())?;
        }
        _ => return Err(State.error(format!("{op} is not an operation on a conversation"))),
    }
    Ok(())
}

fn safety_number(c: &mut Conversation, device: &Device, user: Id) -> Result<String> {
    trust::safety_number(&c.group()?.leaves, [device.identity()?.leaf.user, user])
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
