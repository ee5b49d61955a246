//! The encoding of requests, responses and large records: a sequence of fields.
//!
//! A field is a 32-bit length and that many bytes. A number is a field of 8 bytes. Both are
//! little-endian. A list is a number and that many items.

use crate::error::{Result, Status::Invalid};

pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    pub fn bytes(&mut self) -> Result<&'a [u8]> {
        let split = self.0.split_first_chunk();
        let split = split.and_then(|(size, rest)| rest.split_at_checked(u32::from_le_bytes(*size) as usize));
        let (field, rest) = split.ok_or_else(|| Invalid.error("truncated field"))?;
        self.0 = rest;
        Ok(field)
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let field = self.bytes()?;
        field.try_into().map_err(|_| Invalid.error(format!("a field has {} bytes instead of {N}", field.len())))
    }

    pub fn number(&mut self) -> Result<u64> {
        self.array().map(u64::from_le_bytes)
    }

    pub fn text(&mut self) -> Result<&'a str> {
        Ok(str::from_utf8(self.bytes()?)?)
    }

    pub fn list<T, C: FromIterator<T>>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T>) -> Result<C> {
        (0..self.number()?).map(|_| item(self)).collect()
    }
}

#[derive(Default)]
pub struct Writer(pub Vec<u8>);

impl Writer {
    pub fn bytes(&mut self, field: impl AsRef<[u8]>) -> &mut Self {
        let field = field.as_ref();
        self.0.extend((field.len() as u32).to_le_bytes());
        self.0.extend_from_slice(field);
        self
    }

    pub fn number(&mut self, number: u64) -> &mut Self {
        self.bytes(number.to_le_bytes())
    }

    pub fn list(&mut self, items: &[impl AsRef<[u8]>]) -> &mut Self {
        items.iter().fold(self.number(items.len() as u64), Self::bytes)
    }
}
