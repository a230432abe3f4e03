//! Cuts the queries of a `.params` file into chunks.

use std::mem::discriminant;
use std::ops::Range;

use crate::params_file::Query;
use crate::{Circuit, Density};

/// The scalars that multiply a chunk's points.
pub(crate) enum Scalars {
    /// The coefficients of h with the same indices as the points.
    Quotient,
    /// The public inputs with the same indices as the points.
    Inputs,
    /// Those private variables of a range of sector blocks that occur in the query.
    Blocks(Range<usize>),
}

/// Consecutive points of one query.
pub(crate) struct Chunk {
    /// The position in the plan.
    pub(crate) index: usize,
    pub(crate) query: Query,
    pub(crate) points: Range<usize>,
    pub(crate) scalars: Scalars,
}

impl Chunk {
    /// Whether the next chunk has points of the same query, and scalars from the same vector.
    pub(crate) fn is_continued_by(&self, next: &Self) -> bool {
        self.query == next.query && discriminant(&self.scalars) == discriminant(&next.scalars)
    }
}

/// Chunks of at most `bytes`, in file order and without b_g1. A chunk of private variables holds whole sector blocks.
pub(crate) fn plan(circuit: &Circuit, bytes: usize) -> Vec<Chunk> {
    let density = Density::of(circuit);
    let mut chunks = Vec::new();
    let mut push = |query: Query, points: Range<usize>, scalars| {
        chunks.push(Chunk {
            index: chunks.len(),
            query,
            points,
            scalars,
        });
    };
    for points in split(
        (1 << circuit.log_domain()) - 1,
        bytes / Query::H.point_bytes(),
    ) {
        push(Query::H, points, Scalars::Quotient);
    }
    for (query, inputs, per_block) in [
        (Query::L, 0, circuit.block_aux()),
        (Query::A, circuit.inputs(), density.a.len()),
        // The constant one is the only public input in B.
        (Query::BG2, 1, density.b.len()),
    ] {
        if inputs > 0 {
            push(query, 0..inputs, Scalars::Inputs);
        }
        for blocks in split(circuit.blocks, bytes / (per_block * query.point_bytes())) {
            let points = inputs + blocks.start * per_block..inputs + blocks.end * per_block;
            push(query, points, Scalars::Blocks(blocks));
        }
    }
    chunks
}

/// Splits `0..len` into ranges of about equal length, none longer than `longest`.
fn split(len: usize, longest: usize) -> impl Iterator<Item = Range<usize>> {
    let count = len.div_ceil(longest.max(1));
    (0..count).map(move |index| len * index / count..len * (index + 1) / count)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;

    #[test]
    fn bounded_chunks_cover_every_needed_point_once_in_all_published_circuits() {
        for number in (0..5).chain(10..15) {
            let circuit = Circuit::of(frames::ProofType::from_number(number).unwrap());
            let bytes = Options::default().chunk_bytes;
            let mut covered = [0; 5];
            for chunk in plan(&circuit, bytes) {
                assert_eq!(chunk.points.start, covered[chunk.query as usize]);
                assert!(chunk.points.len() * chunk.query.point_bytes() <= bytes);
                covered[chunk.query as usize] = chunk.points.end;
            }
            let [h, l, a, _, b_g2] = circuit.parameter_counts();
            assert_eq!(covered, [h, l, a, 0, b_g2]);
        }
    }
}
