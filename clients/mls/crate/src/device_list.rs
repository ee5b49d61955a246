//! A user's signed list of device keys.
//!
//! ```text
//! version (1)  user hash (16)  account key (32)  number (8, big-endian)  author (32)
//! count (1), each a device's signature key (32)
//! signature by the account key (64)  signature by the author (64)
//! ```
//!
//! Both signatures cover `LABEL` and the bytes before the first. The author is the device that
//! made the list. Its signature lets a contact who knows that device accept a first account key.

use ed25519_dalek::{Signature, Signer, SigningKey};

use crate::error::{Result, Status::Invalid};
use crate::identity::{Id, Key, verify_signature};

const VERSION: u8 = 1;
/// No content that MLS signs starts with this, so a device's key can sign both.
const LABEL: &[u8] = b"parley device list\0";
const SIGNATURES: usize = 2 * Signature::BYTE_SIZE;
pub const MAX_DEVICES: usize = 64;

pub struct DeviceList {
    pub user: Id,
    pub account: Key,
    pub number: u64,
    pub author: Key,
    /// Oldest first.
    pub devices: Vec<Key>,
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N]> {
    let (head, rest) = bytes.split_first_chunk().ok_or_else(|| Invalid.error("the device list is truncated"))?;
    *bytes = rest;
    Ok(*head)
}

impl DeviceList {
    /// Parses a list without checking its signatures.
    pub fn parse(mut bytes: &[u8]) -> Result<Self> {
        let input = &mut bytes;
        Invalid.unless(take(input)? == [VERSION], "the device list has an unknown version")?;
        let (user, account, number, author) = (take(input)?, take(input)?, take(input)?, take(input)?);
        let [count] = take(input)?;
        Invalid.unless(usize::from(count) <= MAX_DEVICES, "the device list has more than 64 devices")?;
        let devices = (0..count).map(|_| take(input)).collect::<Result<_>>()?;
        Invalid.unless(input.len() == SIGNATURES, "the device list has the wrong length")?;
        Ok(Self { user, account, number: u64::from_be_bytes(number), author, devices })
    }

    /// Parses a list, and checks that it is the user's and is signed.
    pub fn verify(bytes: &[u8], user: Id) -> Result<Self> {
        let list = Self::parse(bytes)?;
        Invalid.unless(list.user == user, "the device list is another user's")?;
        let (body, signatures) = bytes.split_at(bytes.len() - SIGNATURES);
        let signed = [LABEL, body].concat();
        for (key, signature) in [list.account, list.author].iter().zip(signatures.chunks(Signature::BYTE_SIZE)) {
            let valid = verify_signature(key, &signed, signature);
            Invalid.unless(valid.is_ok(), "the device list has a wrong signature")?;
        }
        Ok(list)
    }

    pub fn sign(user: Id, number: u64, devices: &[Key], account: &SigningKey, author: &SigningKey) -> Vec<u8> {
        let keys = (account.verifying_key().to_bytes(), author.verifying_key().to_bytes());
        let head = [&[VERSION][..], &user, &keys.0, &number.to_be_bytes(), &keys.1, &[devices.len() as u8]].concat();
        let body = [&head, devices.as_flattened()].concat();
        let signed = [LABEL, &body].concat();
        [body, account.sign(&signed).to_vec(), author.sign(&signed).to_vec()].concat()
    }
}
