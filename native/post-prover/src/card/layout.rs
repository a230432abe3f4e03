//! Fits a proof into the free memory of a card.

use blstrs::Scalar;

use super::Card;
use crate::chunks::{Chunk, Scalars};
use crate::device::Proving;

/// With three vectors, one synthesis is enough. With two, the card waits for two more, as the host would.
const VECTOR_COUNTS: [usize; 2] = [3, 2];
/// A card that has no room for whole chunks sums them in parts. Smaller MSMs cost more per term, but less than a further synthesis.
const PARTS_PER_CHUNK: [usize; 3] = [1, 2, 4];
/// Each region is aligned like an allocation of CUDA.
const ALIGNMENT: usize = 256;

/// The sizes of what a proof keeps on the card.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    pub(crate) vectors: usize,
    /// The limit for [`Chunk::parts`].
    pub(super) part_bytes_max: usize,
    vector_bytes: usize,
    /// The points of the largest part. The card holds two parts: it sums one while the next arrives.
    point_bytes: usize,
    /// The gathered scalars of the largest part.
    gathered_bytes: usize,
    input_bytes: usize,
    /// The offsets of the queries a and b.
    density_bytes: [usize; 2],
    msm_bytes: usize,
}

impl Layout {
    /// The fastest layout within `free_bytes`. `None` if the vectors must stay on the host.
    pub(crate) fn choose(
        card: &dyn Card,
        proving: &Proving<'_>,
        free_bytes: usize,
    ) -> Option<Self> {
        let chunk_bytes = proving.parameters.options.chunk_bytes;
        let with_vectors = |vectors| {
            PARTS_PER_CHUNK.map(|parts| Self::new(card, proving, vectors, chunk_bytes / parts))
        };
        let mut layouts = VECTOR_COUNTS.into_iter().flat_map(with_vectors);
        layouts.find(|layout| layout.own_bytes() + layout.msm_bytes <= free_bytes)
    }

    fn new(card: &dyn Card, proving: &Proving<'_>, vectors: usize, part_bytes_max: usize) -> Self {
        let (circuit, density) = (proving.circuit, proving.density);
        let chunks = proving.parameters.chunks.iter();
        let parts = Vec::from_iter(chunks.flat_map(|chunk| chunk.parts(part_bytes_max)));
        let largest = |size: &dyn Fn(&Chunk) -> usize| parts.iter().map(size).max().unwrap_or(0);
        let gathered = largest(&|part| match part.scalars {
            Scalars::Blocks(_) => part.points.len(),
            _ => 0,
        });
        Self {
            vectors,
            part_bytes_max,
            vector_bytes: circuit.aux().max(1 << circuit.log_domain()) * size_of::<Scalar>(),
            point_bytes: largest(&Chunk::bytes),
            gathered_bytes: gathered * size_of::<Scalar>(),
            input_bytes: circuit.inputs() * size_of::<Scalar>(),
            density_bytes: [&density.a, &density.b].map(|offsets| size_of_val(&offsets[..])),
            msm_bytes: largest(&|part| card.msm_bytes(part.query.group(), part.points.len())),
        }
    }

    /// The size of each region, in the order in which [`super::memory::CardMemory`] takes them.
    pub(super) fn regions(&self) -> impl Iterator<Item = usize> {
        let others = [
            self.point_bytes,
            self.point_bytes,
            self.gathered_bytes,
            self.input_bytes,
            self.density_bytes[0],
            self.density_bytes[1],
            size_of::<u32>(),
        ];
        let all = std::iter::repeat_n(self.vector_bytes, self.vectors).chain(others);
        all.map(|bytes| bytes.next_multiple_of(ALIGNMENT))
    }

    /// The memory that the proof allocates itself.
    pub(super) fn own_bytes(&self) -> usize {
        self.regions().sum()
    }
}
