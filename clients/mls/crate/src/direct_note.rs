//! Signed notes between two devices that share no group: a member's and a former member's.
//!
//! The fields are the sender's user hash, device ID and signature key, the payload, and a signature
//! over `LABEL`, the conversation, the recipient's user hash and the fields before it.

use crate::device::Identity;
use crate::error::{Result, Status::Invalid};
use crate::fields::{Reader, Writer};
use crate::identity::{Id, Leaf, verify_signature};

const LABEL: &[u8] = b"parley direct note\0";

fn body(sender: &Leaf, payload: &[u8]) -> Writer {
    let mut body = Writer::default();
    sender.write(&mut body);
    body.bytes(payload);
    body
}

pub fn sign(me: &Identity, conversation: Id, recipient: Id, payload: &[u8]) -> Vec<u8> {
    let mut note = body(&me.leaf, payload);
    let signature = me.signature(&[LABEL, &conversation, &recipient, &note.0].concat());
    note.bytes(signature);
    note.0
}

/// Returns the sender and the payload. The signature proves the key; only a device list ties that to the user.
pub fn open(conversation: Id, recipient: Id, note: &[u8]) -> Result<(Leaf, &[u8])> {
    let mut input = Reader(note);
    let sender = Leaf { user: input.array()?, device: input.array()?, key: input.array()? };
    let (payload, signature) = (input.bytes()?, input.bytes()?);
    Invalid.unless(input.0.is_empty(), "the note has bytes after its signature")?;
    verify_signature(&sender.key, &[LABEL, &conversation, &recipient, &body(&sender, payload).0].concat(), signature)?;
    Ok((sender, payload))
}
