//! The device scope: the signature key and the secrets of key packages.

use ed25519_dalek::{Signer as _, SigningKey};
use openmls::prelude::*;
use openmls_traits::signatures::{Signer, SignerError};

use crate::error::{Result, Status::*, stored};
use crate::fields::{Reader, Writer};
use crate::group::{SUITE, capabilities};
use crate::identity::{Id, Leaf, digest};
use crate::provider::{PACKAGE, Provider};
use crate::records::{Records, name};

/// The version of all records. Raise it, and convert, if their encoding or OpenMLS's changes.
const FORMAT: u64 = 1;

const IDENTITY: &str = "identity";
const PACKAGES: &str = "package/";

const HOUR: u64 = 3600;
const LIFETIME: u64 = 90 * 24 * HOUR;
/// A secret outlives its package, because the welcome may wait for a device that is offline.
const GRACE: u64 = 30 * 24 * HOUR;
const MAX_BATCH: u64 = 200;
const MAX_ONE_TIME: usize = 2000;
const MAX_LAST_RESORT: usize = 32;

pub struct Identity {
    pub leaf: Leaf,
    pub key: SigningKey,
}

impl Identity {
    fn new(user: Id, device: Id, seed: &[u8; 32]) -> Self {
        let key = SigningKey::from_bytes(seed);
        Self { leaf: Leaf { key: key.verifying_key().to_bytes(), user, device }, key }
    }

    /// Signs something outside MLS. It must start with a label of its own, as nothing does that MLS signs.
    pub fn signature(&self, labelled: &[u8]) -> Vec<u8> {
        self.key.sign(labelled).to_vec()
    }
}

impl Signer for Identity {
    fn sign(&self, payload: &[u8]) -> std::result::Result<Vec<u8>, SignerError> {
        Ok(self.key.sign(payload).to_vec())
    }

    fn signature_scheme(&self) -> SignatureScheme {
        SignatureScheme::ED25519
    }
}

/// The record of a key package.
pub struct Package<'a> {
    pub name: &'a str,
    expires: u64,
    pub last_resort: bool,
    /// The package and its private keys, as OpenMLS stores them.
    pub bundle: &'a [u8],
}

impl<'a> Package<'a> {
    fn read(name: &'a str, value: &'a [u8]) -> Result<Self> {
        let mut input = Reader(value);
        stored("key package", || {
            Ok(Self { name, expires: input.number()?, last_resort: input.number()? != 0, bundle: input.bytes()? })
        })
    }
}

fn package_name(reference: &KeyPackageRef) -> String {
    name(PACKAGES, digest(reference.as_slice()))
}

pub struct Device {
    pub records: Records,
    pub identity: Option<Identity>,
    /// Rises whenever a pinned list changes.
    pub pins_changed: u64,
}

impl Device {
    pub fn load(records: Records) -> Result<Self> {
        let read = |mut input: Reader| {
            Corrupt.unless(input.number()? == FORMAT, "another version of the SDK wrote it")?;
            Ok(Identity::new(input.array()?, input.array()?, &input.array()?))
        };
        let identity = records.get(IDENTITY).map(|value| stored("device", || read(Reader(value)))).transpose()?;
        Ok(Self { records, identity, pins_changed: 0 })
    }

    pub fn identity(&self) -> Result<&Identity> {
        self.identity.as_ref().ok_or_else(|| State.error("the device has not been created"))
    }

    pub fn create(&mut self, user: Id, device: Id) -> Result<&Identity> {
        State.unless(self.identity.is_none(), "the device already exists")?;
        let seed = Provider::default().rand().random_array()?;
        let mut record = Writer::default();
        record.number(FORMAT).bytes(user).bytes(device).bytes(seed);
        self.records.set(IDENTITY, record.0);
        Ok(self.identity.insert(Identity::new(user, device, &seed)))
    }

    /// Generates key packages and prunes old secrets. `now` is in seconds.
    pub fn key_packages(&mut self, count: u64, last_resort: bool, now: u64) -> Result<Vec<Vec<u8>>> {
        Invalid.unless(count <= MAX_BATCH, "cannot generate more than 200 key packages at once")?;
        let me = self.identity()?;
        let provider = Provider::default();
        let start = now.saturating_sub(HOUR);
        let (mut packages, mut records) = (Vec::new(), Vec::new());
        for _ in 0..count {
            let builder = KeyPackage::builder()
                .key_package_lifetime(Lifetime::init(start, start + LIFETIME))
                .leaf_node_capabilities(capabilities());
            let builder = if last_resort { builder.mark_as_last_resort() } else { builder };
            let package = builder.build(SUITE, &provider, me, me.leaf.credential())?.key_package().clone();
            let mut record = Writer::default();
            record.number(start + LIFETIME).number(last_resort.into()).bytes(&provider.values.borrow()[PACKAGE]);
            records.push((package_name(&package.hash_ref(provider.crypto())?), record.0));
            packages.push(MlsMessageOut::from(package).to_bytes()?);
        }
        self.prune(count as usize, last_resort, now)?;
        for (name, record) in records {
            self.records.set(&name, record);
        }
        Ok(packages)
    }

    /// Deletes expired secrets, and the oldest of a kind to make room for `adding` more.
    fn prune(&mut self, adding: usize, last_resort: bool, now: u64) -> Result<()> {
        let packages = self.records.with_prefix(PACKAGES).map(|(name, value)| Package::read(name, value));
        let mut packages = packages.collect::<Result<Vec<_>>>()?;
        packages.sort_by_key(|package| std::cmp::Reverse(package.expires));
        let limit = if last_resort { MAX_LAST_RESORT } else { MAX_ONE_TIME };
        let mut kept = adding;
        let mut old = Vec::new();
        for package in packages {
            let same_kind = package.last_resort == last_resort;
            kept += usize::from(same_kind);
            if package.expires.saturating_add(GRACE) < now || same_kind && kept > limit {
                old.push(package.name.to_owned());
            }
        }
        old.iter().for_each(|name| self.records.delete(name));
        Ok(())
    }

    /// Returns the key package that a welcome was encrypted to.
    pub fn package_for(&self, welcome: &Welcome) -> Result<Package<'_>> {
        let names: std::collections::BTreeSet<_> =
            welcome.secrets().iter().map(|secrets| package_name(&secrets.new_member())).collect();
        let found = self.records.with_prefix(PACKAGES).find(|(name, _)| names.contains(*name));
        let (name, value) = found.ok_or_else(|| Invalid.error("the welcome is for no key package of this device"))?;
        Package::read(name, value)
    }
}
