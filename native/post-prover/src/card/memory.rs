//! The memory that a proof holds on the card.

use super::layout::Layout;
use super::{Address, Card};
use crate::ProveError;
use crate::buffer::bytes;
use crate::device::Proving;
use crate::params_file::Query;

/// The regions of one allocation. Dropping it leaves nothing on the card.
pub(super) struct CardMemory<'a> {
    card: &'a dyn Card,
    start: Address,
    pub(super) vectors: Vec<Address>,
    pub(super) points: [Address; 2],
    pub(super) gathered: Address,
    pub(super) inputs: Address,
    offsets_a: Address,
    offsets_b: Address,
    /// See [`Card::decode`].
    pub(super) found_zero: Address,
}

impl<'a> CardMemory<'a> {
    pub(super) fn allocate(
        card: &'a dyn Card,
        layout: &Layout,
        proving: &Proving<'_>,
    ) -> Result<Self, ProveError> {
        let start = card.allocate(layout.own_bytes());
        let start = start.map_err(ProveError::Device)?;
        let (mut sizes, mut used) = (layout.regions(), 0);
        let mut next = || {
            let region = start.at::<u8>(used);
            used += sizes.next().expect("the layout lists every region");
            region
        };
        let memory = Self {
            card,
            start,
            vectors: (0..layout.vectors).map(|_| next()).collect(),
            points: [next(), next()],
            gathered: next(),
            inputs: next(),
            offsets_a: next(),
            offsets_b: next(),
            found_zero: next(),
        };
        let upload = |to, offsets: &[u32]| card.upload(to, bytes(offsets));
        upload(memory.offsets_a, &proving.density.a).map_err(ProveError::Device)?;
        upload(memory.offsets_b, &proving.density.b).map_err(ProveError::Device)?;
        Ok(memory)
    }

    /// The private variables share the last vector with the values of B or C, which are needed only after them.
    pub(super) fn variables(&self) -> Address {
        self.vectors[self.vectors.len() - 1]
    }

    /// The variables of a block that have a point in the query. `None` means all.
    pub(super) fn offsets_of(&self, query: Query) -> Option<Address> {
        match query {
            Query::A => Some(self.offsets_a),
            Query::BG2 => Some(self.offsets_b),
            _ => None,
        }
    }
}

impl Drop for CardMemory<'_> {
    fn drop(&mut self) {
        // This fails only after a fault of the card, which the proof or the next one reports.
        let _ = self.card.release(self.start);
    }
}
