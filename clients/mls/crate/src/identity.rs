//! Credentials, and the digests that the protocol defines.

use ed25519_dalek::{Signature, VerifyingKey};
use openmls::prelude::{BasicCredential, Credential, CredentialType, CredentialWithKey, LeafNode, SignaturePublicKey};
use sha2::{Digest, Sha256};

use crate::error::{Result, Status::Invalid};
use crate::fields::Writer;

/// A conversation ID, device ID, user hash or truncated digest.
pub type Id = [u8; 16];

/// An Ed25519 public key, or a SHA-256 digest.
pub type Key = [u8; 32];

/// A device and its signature key. Leaves sort by key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Leaf {
    pub key: Key,
    pub user: Id,
    pub device: Id,
}

impl Leaf {
    pub fn of(node: &LeafNode) -> Result<Self> {
        Self::new(node.credential(), node.signature_key())
    }

    pub fn new(credential: &Credential, key: &SignaturePublicKey) -> Result<Self> {
        let (user, device) = identity(credential)?;
        let key = key.as_slice().try_into().map_err(|_| Invalid.error("malformed signature key"))?;
        Ok(Self { key, user, device })
    }

    pub fn credential(&self) -> CredentialWithKey {
        CredentialWithKey {
            credential: BasicCredential::new([self.user, self.device].concat()).into(),
            signature_key: self.key.as_slice().into(),
        }
    }

    pub fn write(&self, out: &mut Writer) {
        out.bytes(self.user).bytes(self.device).bytes(self.key);
    }
}

/// Returns the user hash and device ID in a credential.
fn identity(credential: &Credential) -> Result<(Id, Id)> {
    match (credential.credential_type(), credential.serialized_content().as_chunks()) {
        (CredentialType::Basic, ([user, device], [])) => Ok((*user, *device)),
        _ => Err(Invalid.error("malformed credential")),
    }
}

/// Returns the first 16 bytes of the SHA-256 of some bytes.
pub fn digest(bytes: &[u8]) -> Id {
    let hash = Sha256::digest(bytes);
    std::array::from_fn(|i| hash[i])
}

pub fn verify_signature(key: &Key, signed: &[u8], signature: &[u8]) -> Result<()> {
    let valid = VerifyingKey::from_bytes(key)?.verify_strict(signed, &Signature::from_slice(signature)?);
    Invalid.unless(valid.is_ok(), "wrong signature")
}

/// Returns digits for people to compare: the remainder of a big-endian number.
pub fn decimal(bytes: &[u8], digits: u32) -> String {
    let number = bytes.iter().fold(0, |n, byte| n << 8 | u64::from(*byte));
    format!("{:01$}", number % 10_u64.pow(digits), digits as usize)
}

pub fn user_hash(user: &[u8]) -> Id {
    digest(&[b"parley user\0", user].concat())
}

/// Returns the roster digest of sorted leaves.
pub fn roster(leaves: &[Leaf]) -> Key {
    let add = |hash: Sha256, leaf: &Leaf| hash.chain_update(leaf.key).chain_update(leaf.user).chain_update(leaf.device);
    leaves.iter().fold(Sha256::new(), add).finalize().into()
}
