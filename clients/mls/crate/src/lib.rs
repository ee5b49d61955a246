//! The MLS state of one Parley device, on top of OpenMLS.
//!
//! The crate is built as a WebAssembly module that both SDKs run. It does no I/O, and imports
//! one function: `host.random`. The Go package `internal/mls` documents the operations.

mod abi;
mod accounts;
mod client;
mod commit;
mod conversation;
mod device;
mod device_list;
mod direct_note;
mod error;
mod fields;
mod group;
mod handover;
mod identity;
mod ledger;
mod message;
mod provider;
mod records;
mod signed_keys;
mod spans;
mod trust;
mod unseen;
