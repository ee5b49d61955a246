//! An MLS group in one epoch, and its two records.
//!
//! The *ratchets* change with every message. The *epoch* record holds the rest, including the
//! tree, and changes only with a handshake.

use openmls::prelude::*;

use crate::device::{Identity, Package};
use crate::error::{Result, Status::*, stored};
use crate::fields::{Reader, Writer};
use crate::identity::{Key, Leaf, roster};
use crate::message::{self, MAX_LEAVES, MAX_PLAINTEXT};
use crate::provider::{PACKAGE, Provider, RATCHETS};

pub const SUITE: Ciphersuite = Ciphersuite::MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519;

/// Epochs fit in a JavaScript number.
const MAX_EPOCH: u64 = 1 << 53;

/// Listed in a leaf's capabilities if its device sends notes. The value is for private use (RFC 9420, 17.3).
const SENDS_NOTES: ExtensionType = ExtensionType::Unknown(0xf0a1);

pub fn capabilities() -> Capabilities {
    let extensions = [ExtensionType::LastResort, SENDS_NOTES];
    Capabilities::new(None, Some(&[SUITE]), Some(&extensions), None, Some(&[CredentialType::Basic]))
}

pub fn config() -> MlsGroupJoinConfig {
    MlsGroupJoinConfig::builder()
        .wire_format_policy(PURE_PLAINTEXT_WIRE_FORMAT_POLICY)
        .padding_size(32)
        .max_past_epochs(0)
        .sender_ratchet_configuration(SenderRatchetConfiguration::new(128, 4000))
        .build()
}

pub struct Group {
    pub mls: MlsGroup,
    pub provider: Provider,
    /// Sorted by key.
    pub leaves: Vec<Leaf>,
    pub roster: Key,
    /// When the epoch began, in milliseconds.
    pub since: u64,
    /// Own encryptions in the epoch.
    pub sent: u64,
}

impl Group {
    /// Checks that a group uses only what Parley's protocol allows.
    pub fn new(mls: MlsGroup, provider: Provider) -> Result<Self> {
        Invalid.unless(mls.ciphersuite() == SUITE, "the group has another cipher suite")?;
        Invalid.unless(mls.extensions().iter().next().is_none(), "the group has extensions")?;
        Invalid.unless(mls.group_id().as_slice().len() == 32, "the group ID does not have 32 bytes")?;
        Invalid.unless(mls.epoch().as_u64() < MAX_EPOCH, "the epoch is too high")?;
        let mut leaves = mls.treesync().full_leaves().map(|(_, node)| Leaf::of(node)).collect::<Result<Vec<_>>>()?;
        Invalid.unless(leaves.len() <= MAX_LEAVES, "the group has more than 4,096 devices")?;
        leaves.sort_unstable();
        Ok(Self { mls, provider, roster: roster(&leaves), leaves, since: 0, sent: 0 })
    }

    pub fn load(epoch: &[u8], ratchets: &[u8]) -> Result<Self> {
        stored("group", || {
            let (mut epoch, mut ratchets) = (Reader(epoch), Reader(ratchets));
            let (id, since, sent) = (GroupId::from_slice(epoch.bytes()?), epoch.number()?, ratchets.number()?);
            let provider = Provider::default();
            provider.values.replace(epoch.list(|input| Ok((input.text()?.to_owned(), input.bytes()?.to_vec())))?);
            provider.values.borrow_mut().insert(RATCHETS.to_owned(), ratchets.bytes()?.to_vec());
            let mls = MlsGroup::load(&provider, &id)?.ok_or_else(|| Corrupt.error("a part is missing"))?;
            Ok(Self { since, sent, ..Self::new(mls, provider)? })
        })
    }

    /// Returns the epoch record and the ratchets record.
    pub fn records(&mut self) -> Result<(Vec<u8>, Vec<u8>)> {
        let ratchets = self.ratchets()?;
        let values = self.provider.values.borrow();
        let mut epoch = Writer::default();
        epoch.bytes(self.id()).number(self.since).number(values.len() as u64);
        for (name, value) in values.iter() {
            epoch.bytes(name).bytes(value);
        }
        Ok((epoch.0, ratchets))
    }

    pub fn ratchets(&mut self) -> Result<Vec<u8>> {
        // There are no past epochs. This call is the way to make OpenMLS write the ratchets.
        self.provider.write_ratchets.set(true);
        let written = self.mls.delete_past_epoch_secrets(&self.provider, PastEpochDeletion::delete_all());
        self.provider.write_ratchets.set(false);
        written?;
        let ratchets = self.provider.values.borrow_mut().remove(RATCHETS);
        let mut record = Writer::default();
        record.number(self.sent).bytes(ratchets.ok_or_else(|| State.error("OpenMLS did not write the ratchets"))?);
        Ok(record.0)
    }

    pub fn id(&self) -> &[u8] {
        self.mls.group_id().as_slice()
    }

    pub fn epoch(&self) -> u64 {
        self.mls.epoch().as_u64()
    }

    /// Returns the leaves that do not promise to send notes.
    pub fn silent_leaves(&self) -> Result<Vec<Leaf>> {
        let nodes = self.mls.treesync().full_leaves().map(|(_, node)| node);
        nodes.filter(|node| !node.capabilities().extensions().contains(&SENDS_NOTES)).map(Leaf::of).collect()
    }

    pub fn from_welcome(welcome: Welcome, tree: &[u8], package: &Package, me: &Leaf) -> Result<Self> {
        let provider = Provider::default();
        provider.values.borrow_mut().insert(PACKAGE.to_owned(), package.bundle.to_vec());
        // A leaf keeps its key package's lifetime until its device commits, which it may never do.
        let mls = StagedWelcome::build_from_welcome(&provider, &config(), welcome)?
            .with_ratchet_tree(message::tree(tree)?)
            .skip_lifetime_validation()
            .build()?
            .into_group(&provider)?;
        provider.values.borrow_mut().remove(PACKAGE);
        let group = Self::new(mls, provider)?;
        Invalid.unless(group.leaves.contains(me), "the tree has another credential for this device")?;
        Ok(group)
    }

    /// Applies another device's commit. The result is inactive if it removes this device.
    pub fn process(mut self, commit: ProtocolMessage) -> Result<Self> {
        let processed = self.mls.process_message(&self.provider, commit)?;
        let sender = processed.sender().clone();
        let ProcessedMessageContent::StagedCommitMessage(commit) = processed.into_content() else {
            return Err(Invalid.error("not another device's commit"));
        };
        self.check_commit(&sender, &commit)?;
        self.mls.merge_staged_commit(&self.provider, *commit)?;
        Self::new(self.mls, self.provider)
    }

    /// Allows a member to add, remove and renew its keys, and a joiner to replace its own leaf.
    fn check_commit(&self, sender: &Sender, commit: &StagedCommit) -> Result<()> {
        let leaf = |index| Leaf::of(self.mls.public_group().leaf(index).ok_or_else(|| Invalid.error("unknown leaf"))?);
        let path = commit.update_path_leaf_node().map(Leaf::of).transpose()?;
        if let (Sender::Member(index), Some(path)) = (sender, path) {
            Invalid.unless(leaf(*index)? == path, "the commit changes its sender's identity")?;
        }
        for queued in commit.queued_proposals() {
            let allowed = match (sender, queued.proposal()) {
                (Sender::Member(_), Proposal::Add(_) | Proposal::Remove(_)) => true,
                (Sender::NewMemberCommit, Proposal::ExternalInit(_)) => true,
                (Sender::NewMemberCommit, Proposal::Remove(remove)) => Some(leaf(remove.removed())?) == path,
                _ => false,
            };
            let inline = queued.proposal_or_ref_type() == ProposalOrRefType::Proposal;
            Invalid.unless(allowed && inline, "the commit has a proposal that is not allowed")?;
        }
        Ok(())
    }

    pub fn encrypt(&mut self, me: &Identity, plaintext: &[u8]) -> Result<Vec<u8>> {
        Invalid.unless(plaintext.len() <= MAX_PLAINTEXT, "the plaintext is larger than 1 MiB")?;
        let ciphertext = self.mls.create_message(&self.provider, me, plaintext)?.to_bytes()?;
        self.sent += 1;
        Ok(ciphertext)
    }

    /// Returns the sender and the plaintext. OpenMLS advances a ratchet
    /// only after it has verified the signature, so a forgery cannot use up a key.
    pub fn decrypt(&mut self, ciphertext: &[u8]) -> Result<(Leaf, Vec<u8>)> {
        let message = message::ciphertext(ciphertext)?;
        WrongEpoch.unless(message.group_id() == self.mls.group_id(), "the ciphertext is of another group")?;
        WrongEpoch.unless(message.epoch() == self.mls.epoch(), "the ciphertext is of another epoch")?;
        let processed = self.mls.process_message(&self.provider, message)?;
        let node = match processed.sender() {
            Sender::Member(index) => self.mls.public_group().leaf(*index),
            _ => None,
        };
        let sender = Leaf::of(node.ok_or_else(|| Invalid.error("the sender is not in the group"))?)?;
        match processed.into_content() {
            ProcessedMessageContent::ApplicationMessage(message) => Ok((sender, message.into_bytes())),
            _ => Err(Invalid.error("a device cannot decrypt its own message")),
        }
    }
}
