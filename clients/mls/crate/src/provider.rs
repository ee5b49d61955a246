//! What OpenMLS needs of its application: cryptography, and storage for one group.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{Error, ErrorKind, Result};

use openmls_rust_crypto::RustCrypto;
use openmls_traits::OpenMlsProvider;
use openmls_traits::storage::{CURRENT_VERSION as V, StorageProvider, traits};
use serde::{Serialize, de::DeserializeOwned};

use crate::group::config;

pub const RATCHETS: &str = "ratchets";
pub const PACKAGE: &str = "package";

/// Stores one value of each kind, because it serves one group in one epoch.
#[derive(Default)]
pub struct Provider {
    crypto: RustCrypto,
    pub values: RefCell<BTreeMap<String, Vec<u8>>>,
    /// OpenMLS writes the ratchets after each message. That is skipped unless this is set.
    pub write_ratchets: Cell<bool>,
}

impl Provider {
    fn write(&self, name: &str, value: &(impl Serialize + ?Sized)) -> Result<()> {
        if name != RATCHETS || self.write_ratchets.get() {
            self.values.borrow_mut().insert(name.to_owned(), postcard::to_vec(value).map_err(Error::other)?);
        }
        Ok(())
    }

    fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        self.values.borrow().get(name).map(|value| postcard::from_bytes(value)).transpose().map_err(Error::other)
    }
}

impl OpenMlsProvider for Provider {
    type CryptoProvider = RustCrypto;
    type RandProvider = RustCrypto;
    type StorageProvider = Self;

    fn storage(&self) -> &Self {
        self
    }

    fn crypto(&self) -> &RustCrypto {
        &self.crypto
    }

    fn rand(&self) -> &RustCrypto {
        &self.crypto
    }
}

/// Implements the methods that write and read a part of the group.
macro_rules! parts {
    ($($name:expr, $write:ident, $read:ident, $kind:ident;)*) => {$(
        fn $write<G: traits::GroupId<V>, T: traits::$kind<V>>(&self, _: &G, value: &T) -> Result<()> {
            self.write($name, value)
        }

        fn $read<G: traits::GroupId<V>, T: traits::$kind<V>>(&self, _: &G) -> Result<Option<T>> {
            self.read($name)
        }
    )*};
}

/// Implements methods that ignore their arguments and return the same result.
macro_rules! fixed {
    ($result:expr => $($method:ident<$($T:ident: $kind:ident),*>($($arg:ty),*) -> $output:ty;)*) => {$(
        fn $method<$($T: traits::$kind<V>),*>(&self, $(_: $arg),*) -> Result<$output> {
            $result
        }
    )*};
}

impl StorageProvider<V> for Provider {
    type Error = Error;

    parts! {
        "tree", write_tree, tree, TreeSync;
        "transcript", write_interim_transcript_hash, interim_transcript_hash, InterimTranscriptHash;
        "context", write_context, group_context, GroupContext;
        "tag", write_confirmation_tag, confirmation_tag, ConfirmationTag;
        "psks", write_resumption_psk_store, resumption_psk_store, ResumptionPskStore;
        "index", write_own_leaf_index, own_leaf_index, LeafNodeIndex;
        "secrets", write_group_epoch_secrets, group_epoch_secrets, GroupEpochSecrets;
        RATCHETS, write_message_secrets, message_secrets, MessageSecrets;
    }

    /// The configuration is not stored: it is a constant, and postcard cannot decode it.
    fn mls_group_join_config<G: traits::GroupId<V>, T: traits::MlsGroupJoinConfig<V>>(
        &self,
        _: &G,
    ) -> Result<Option<T>> {
        serde_json::to_value(config()).and_then(serde_json::from_value).map_err(Error::other)
    }

    fn write_group_state<T: traits::GroupState<V>, G: traits::GroupId<V>>(&self, _: &G, state: &T) -> Result<()> {
        self.write("state", state)
    }

    fn group_state<T: traits::GroupState<V>, G: traits::GroupId<V>>(&self, _: &G) -> Result<Option<T>> {
        self.read("state")
    }

    fn write_encryption_epoch_key_pairs<G: traits::GroupId<V>, E: traits::EpochKey<V>, T: traits::HpkeKeyPair<V>>(
        &self,
        _: &G,
        _: &E,
        _: u32,
        pairs: &[T],
    ) -> Result<()> {
        self.write("keys", pairs)
    }

    fn encryption_epoch_key_pairs<G: traits::GroupId<V>, E: traits::EpochKey<V>, T: traits::HpkeKeyPair<V>>(
        &self,
        _: &G,
        _: &E,
        _: u32,
    ) -> Result<Vec<T>> {
        Ok(self.read("keys")?.unwrap_or_default())
    }

    fn write_key_package<R: traits::HashReference<V>, T: traits::KeyPackage<V>>(&self, _: &R, value: &T) -> Result<()> {
        self.write(PACKAGE, value)
    }

    fn key_package<R: traits::HashReference<V>, T: traits::KeyPackage<V>>(&self, _: &R) -> Result<Option<T>> {
        self.read(PACKAGE)
    }

    // Parley uses no separate proposals and no pre-shared keys, and the device keeps its own key.
    fixed! { Err(ErrorKind::Unsupported.into()) =>
        append_own_leaf_node<G: GroupId, T: LeafNode>(&G, &T) -> ();
        queue_proposal<G: GroupId, R: ProposalRef, T: QueuedProposal>(&G, &R, &T) -> ();
        write_signature_key_pair<K: SignaturePublicKey, T: SignatureKeyPair>(&K, &T) -> ();
        write_encryption_key_pair<K: EncryptionKey, T: HpkeKeyPair>(&K, &T) -> ();
        write_psk<K: PskId, T: PskBundle>(&K, &T) -> ();
    }

    fixed! { Ok(Default::default()) =>
        own_leaf_nodes<G: GroupId, T: LeafNode>(&G) -> Vec<T>;
        queued_proposal_refs<G: GroupId, R: ProposalRef>(&G) -> Vec<R>;
        queued_proposals<G: GroupId, R: ProposalRef, T: QueuedProposal>(&G) -> Vec<(R, T)>;
        signature_key_pair<K: SignaturePublicKey, T: SignatureKeyPair>(&K) -> Option<T>;
        encryption_key_pair<T: HpkeKeyPair, K: EncryptionKey>(&K) -> Option<T>;
        psk<T: PskBundle, K: PskId>(&K) -> Option<T>;
    }

    // A new epoch overwrites the previous one, and a group is deleted with its provider.
    fixed! { Ok(()) =>
        write_mls_join_config<G: GroupId, T: MlsGroupJoinConfig>(&G, &T) -> ();
        remove_proposal<G: GroupId, R: ProposalRef>(&G, &R) -> ();
        clear_proposal_queue<G: GroupId, R: ProposalRef>(&G) -> ();
        delete_own_leaf_nodes<G: GroupId>(&G) -> ();
        delete_group_config<G: GroupId>(&G) -> ();
        delete_tree<G: GroupId>(&G) -> ();
        delete_confirmation_tag<G: GroupId>(&G) -> ();
        delete_group_state<G: GroupId>(&G) -> ();
        delete_context<G: GroupId>(&G) -> ();
        delete_interim_transcript_hash<G: GroupId>(&G) -> ();
        delete_message_secrets<G: GroupId>(&G) -> ();
        delete_all_resumption_psk_secrets<G: GroupId>(&G) -> ();
        delete_own_leaf_index<G: GroupId>(&G) -> ();
        delete_group_epoch_secrets<G: GroupId>(&G) -> ();
        delete_signature_key_pair<K: SignaturePublicKey>(&K) -> ();
        delete_encryption_key_pair<K: EncryptionKey>(&K) -> ();
        delete_encryption_epoch_key_pairs<G: GroupId, E: EpochKey>(&G, &E, u32) -> ();
        delete_key_package<R: HashReference>(&R) -> ();
        delete_psk<K: PskId>(&K) -> ();
    }
}
