//! The records of one scope, and which of them the host has yet to store.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use serde::{Serialize, de::DeserializeOwned};

use crate::error::{Result, stored};
use crate::fields::{Reader, Writer};
use crate::identity::Id;

/// Returns the key of a record that belongs to an ID.
pub fn name(prefix: &str, id: Id) -> String {
    format!("{prefix}{:032x}", u128::from_be_bytes(id))
}

/// Reverses `name`.
pub fn id_in(prefix: &str, name: &str) -> Result<Id> {
    Ok(u128::from_str_radix(&name[prefix.len()..], 16)?.to_be_bytes())
}

/// Decodes an export and its extension. Version 0.3 writes no extension, and ignores one.
pub fn decode_export<T: DeserializeOwned, E: DeserializeOwned + Default>(bytes: &[u8]) -> Result<(T, E)> {
    let (export, rest) = postcard::take_from_bytes(bytes)?;
    Ok((export, if rest.is_empty() { E::default() } else { postcard::from_bytes(rest)? }))
}

pub struct Records {
    values: BTreeMap<String, Vec<u8>>,
    changed: BTreeSet<String>,
}

impl Records {
    pub fn read(input: &mut Reader) -> Result<Self> {
        let values = input.list(|input| Ok((input.text()?.to_owned(), input.bytes()?.to_vec())))?;
        Ok(Self { values, changed: BTreeSet::new() })
    }

    pub fn get(&self, key: &str) -> Option<&[u8]> {
        self.values.get(key).map(Vec::as_slice)
    }

    pub fn with_prefix(&self, prefix: &str) -> impl Iterator<Item = (&String, &Vec<u8>)> {
        self.values.range(prefix.to_owned()..).take_while(move |(key, _)| key.starts_with(prefix))
    }

    /// Sets a record. The value must not be empty, because `flush` reports a deletion that way.
    pub fn set(&mut self, key: &str, value: Vec<u8>) {
        self.values.insert(key.to_owned(), value);
        self.changed.insert(key.to_owned());
    }

    pub fn delete(&mut self, key: &str) {
        if self.values.remove(key).is_some() {
            self.changed.insert(key.to_owned());
        }
    }

    /// Decodes a record, or returns the default value if there is none.
    pub fn decode<T: DeserializeOwned + Default>(&self, key: &str) -> Result<T> {
        self.get(key).map_or_else(|| Ok(T::default()), |value| stored(key, || Ok(postcard::from_bytes(value)?)))
    }

    pub fn encode(&mut self, key: &str, value: &impl Serialize) {
        self.set(key, postcard::to_vec(value).expect("plain data always serializes"));
    }

    pub fn flush(&mut self, scope: &Id, out: &mut Writer) {
        for key in mem::take(&mut self.changed) {
            out.bytes(scope).bytes(&key).bytes(self.get(&key).unwrap_or_default());
        }
    }
}
