//! Sets of sequences.

use serde::{Deserialize, Serialize};

use crate::error::{Result, Status::Invalid};
use crate::fields::{Reader, Writer};

const MAX_IN_NOTE: usize = 256;
const MAX_STORED: usize = 1024;

/// Inclusive ranges. After `merge` they are sorted, and none touches another.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Spans(Vec<(u64, u64)>);

impl Spans {
    pub fn read(input: &mut Reader) -> Result<Self> {
        let spans: Vec<(u64, u64)> = input.list(|input| Ok((input.number()?, input.number()?)))?;
        Invalid.unless(spans.len() <= MAX_IN_NOTE, "a note has more than 256 spans")?;
        Invalid.unless(spans.iter().all(|(from, to)| from <= to), "a span ends before it starts")?;
        Ok(Self(spans))
    }

    pub fn write(&self, out: &mut Writer) {
        self.0.iter().fold(out.number(self.0.len() as u64), |out, (from, to)| out.number(*from).number(*to));
    }

    /// Returns all sequences after one.
    pub fn after(seq: u64) -> Self {
        Self(seq.checked_add(1).map(|from| (from, u64::MAX)).into_iter().collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, seq: u64) -> bool {
        self.0.iter().any(|(from, to)| (*from..=*to).contains(&seq))
    }

    pub fn within(self, first: u64, last: u64) -> Self {
        let clipped = self.0.into_iter().map(|(from, to)| (from.max(first), to.min(last)));
        Self(clipped.filter(|(from, to)| from <= to).collect())
    }

    /// Removes another set. The limit is that of `merge`.
    pub fn remove(&mut self, other: &Self) {
        for &(first, last) in &other.0 {
            let mut rest = Vec::with_capacity(self.0.len() + 1);
            for &(from, to) in &self.0 {
                if from < first {
                    rest.push((from, to.min(first - 1)));
                }
                if to > last {
                    rest.push((from.max(last + 1), to));
                }
            }
            self.0 = rest;
        }
        self.merge(Self::default());
    }

    /// Adds another set. Beyond the limit the oldest gaps are closed, so nothing that was added is forgotten.
    pub fn merge(&mut self, other: Self) {
        let spans = &mut self.0;
        spans.extend(other.0);
        spans.sort_unstable();
        spans.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1.saturating_add(1);
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
        if spans.len() > MAX_STORED {
            let first = spans[0].0;
            spans.drain(..spans.len() - MAX_STORED);
            spans[0].0 = first;
        }
    }
}
