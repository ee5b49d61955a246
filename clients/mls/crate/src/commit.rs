//! Making the three kinds of handshake. Each results in a new `Group` in the next epoch.

use std::collections::BTreeSet;

use curve25519_dalek::MontgomeryPoint;
use curve25519_dalek::traits::IsIdentity;
use openmls::prelude::tls_codec::Serialize;
use openmls::prelude::*;

use crate::device::Identity;
use crate::error::{Result, Status::Invalid};
use crate::fields::Writer;
use crate::group::{Group, SUITE, capabilities, config};
use crate::identity::{Id, Key, Leaf};
use crate::message;
use crate::provider::Provider;

/// Receivers check a package's lifetime at the time when the server stored the commit, which is
/// a little later. In seconds.
const EXPIRY_MARGIN: u64 = 600;

/// A key package, and the device that it must belong to.
pub struct Add<'a> {
    pub user: Id,
    pub device: Id,
    pub key: &'a [u8],
    pub package: &'a [u8],
}

#[derive(Default)]
pub struct Handshake {
    commit: Vec<u8>,
    welcome: Vec<u8>,
    added: Vec<Key>,
    removed: Vec<Key>,
    skipped: Vec<Vec<u8>>,
}

impl Handshake {
    pub fn write(&self, next: &Group, me: &Identity, out: &mut Writer) -> Result<()> {
        out.bytes(next.id()).number(next.epoch()).bytes(&self.commit).bytes(&self.welcome);
        out.bytes(next.mls.export_ratchet_tree().tls_serialize_detached()?);
        out.bytes(next.mls.export_group_info(next.provider.crypto(), me, false)?.to_bytes()?);
        out.bytes(next.roster).list(&self.added).list(&self.removed).list(&self.skipped);
        Ok(())
    }
}

pub fn create(conversation: &Id, me: &Identity, adds: &[Add], now: u64) -> Result<(Group, Handshake)> {
    let provider = Provider::default();
    let id = [*conversation, provider.rand().random_array()?].concat();
    let builder = MlsGroup::builder().with_group_id(GroupId::from_slice(&id)).ciphersuite(SUITE);
    let mut mls = builder.with_capabilities(capabilities()).build(&provider, me, me.leaf.credential())?;
    mls.set_configuration(&provider, &config())?;
    let (next, handshake) = commit(Group::new(mls, provider)?, me, adds, &[], now)?;
    Ok((next, Handshake { commit: Vec::new(), ..handshake }))
}

pub fn commit(group: Group, me: &Identity, adds: &[Add], remove: &[&[u8]], now: u64) -> Result<(Group, Handshake)> {
    let Group { mut mls, provider, .. } = group;
    let remove: BTreeSet<&[u8]> = remove.iter().copied().collect();
    Invalid.unless(!remove.contains(me.leaf.key.as_slice()), "a device cannot remove itself")?;

    let mut handshake = Handshake::default();
    let (mut removals, mut packages, mut used) = (Vec::new(), Vec::new(), BTreeSet::new());
    for member in mls.members() {
        if remove.contains(member.signature_key.as_slice()) {
            removals.push(member.index);
            handshake.removed.push(member.signature_key.as_slice().try_into()?);
        } else {
            used.insert(member.signature_key);
        }
        used.insert(member.encryption_key);
    }
    for add in adds {
        match check_package(add, &provider, &mut used, now) {
            Ok(package) => {
                packages.push(package);
                handshake.added.push(add.key.try_into()?);
            }
            Err(_) => handshake.skipped.push(add.key.to_vec()),
        }
    }

    let builder = mls.commit_builder().force_self_update(true).propose_removals(removals).propose_adds(packages);
    let builder = builder.load_psks(&provider)?.build(provider.rand(), provider.crypto(), me, |_| true)?;
    let (commit, welcome, _) = builder.stage_commit(&provider)?.into_messages();
    mls.merge_pending_commit(&provider)?;
    handshake.commit = commit.to_bytes()?;
    handshake.welcome = welcome.map(|welcome| welcome.to_bytes()).transpose()?.unwrap_or_default();
    Ok((Group::new(mls, provider)?, handshake))
}

/// Rejects any package that would make the whole commit fail, so that one device cannot block a
/// conversation. `used` holds the public keys in the group, and gets those of the package.
fn check_package(add: &Add, provider: &Provider, used: &mut BTreeSet<Vec<u8>>, now: u64) -> Result<KeyPackage> {
    let package = message::key_package(add.package)?.validate(provider.crypto(), ProtocolVersion::Mls10)?;
    let node = package.leaf_node();
    let expected = Leaf { key: add.key.try_into()?, user: add.user, device: add.device };
    Invalid.unless(Leaf::of(node)? == expected, "it is another device's")?;
    Invalid.unless(package.life_time().not_after() > now + EXPIRY_MARGIN, "it is about to expire")?;

    let supported = package.ciphersuite() == SUITE
        && node.extensions().iter().next().is_none()
        && node.capabilities().versions().contains(&ProtocolVersion::Mls10)
        && node.capabilities().ciphersuites().contains(&SUITE.into())
        && node.capabilities().credentials().contains(&CredentialType::Basic);
    Invalid.unless(supported, "its suite, capabilities or extensions are not supported")?;

    // OpenMLS exposes this key only in its encoding: one byte of length, and the key.
    let encryption_key = node.encryption_key().tls_serialize_detached()?.split_off(1);
    let keys = [package.hpke_init_key().as_slice(), &encryption_key, add.key];
    Invalid.unless(usable(keys[0]) && usable(keys[1]), "HPKE cannot encrypt to its keys")?;
    Invalid.unless(keys.iter().all(|key| !used.contains(*key)), "one of its keys is already in the group")?;
    used.extend(keys.map(<[u8]>::to_vec));
    Ok(package)
}

/// Reports whether an X25519 key has the right length, and an order above the cofactor, 8.
fn usable(key: &[u8]) -> bool {
    let eight = [true, false, false, false];
    key.try_into().is_ok_and(|key| !MontgomeryPoint(key).mul_bits_be(eight.into_iter()).is_identity())
}

pub fn join(me: &Identity, group_info: &[u8], tree: &[u8], roster: &[u8]) -> Result<(Group, Handshake)> {
    let (group_info, tree) = (message::group_info(group_info)?, message::tree(tree)?);
    Invalid.unless(group_info.extensions().ratchet_tree().is_none(), "the GroupInfo contains a tree")?;
    let leaves = tree.leaves().map(|node| Leaf::new(node.credential(), node.signature_key()));
    let mut leaves = leaves.collect::<Result<Vec<_>>>()?;
    leaves.sort_unstable();
    Invalid.unless(crate::identity::roster(&leaves) == roster, "the tree does not match the roster")?;
    let foreign = leaves.iter().any(|leaf| leaf.key == me.leaf.key && *leaf != me.leaf);
    Invalid.unless(!foreign, "the tree has another credential for this device")?;

    let provider = Provider::default();
    let (mls, bundle) = MlsGroup::external_commit_builder()
        .with_ratchet_tree(tree)
        .with_config(config())
        .skip_lifetime_validation()
        .build_group(&provider, group_info, me.leaf.credential())?
        .leaf_node_parameters(LeafNodeParameters::builder().with_capabilities(capabilities()).build())
        .load_psks(&provider)?
        .build(provider.rand(), provider.crypto(), me, |_| true)?
        .finalize(&provider)?;
    Ok((Group::new(mls, provider)?, Handshake { commit: bundle.commit().to_bytes()?, ..Handshake::default() }))
}
