//! Cuts the queries of a `.params` file into chunks.

use std::mem::discriminant;
use std::ops::Range;

use crate::params_file::Query;
use crate::{Circuit, Density};

/// The scalars that multiply a chunk's points.
#[derive(Clone)]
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

    pub(crate) fn bytes(&self) -> usize {
        self.points.len() * self.query.point_bytes()
    }

    /// Where its scalars lie among all of their kind. For sector blocks, the range includes the variables that have no point.
    pub(crate) fn values(&self, circuit: &Circuit) -> Range<usize> {
        match &self.scalars {
            Scalars::Blocks(blocks) => {
                blocks.start * circuit.block_aux()..blocks.end * circuit.block_aux()
            }
            _ => self.points.clone(),
        }
    }

    /// How many of its blocks equal an earlier one in this chunk, if the padding starts at block `distinct`.
    pub(crate) fn copies_from(&self, distinct: usize) -> usize {
        match &self.scalars {
            Scalars::Blocks(blocks) => blocks.end.saturating_sub(distinct.max(blocks.start + 1)),
            _ => 0,
        }
    }

    /// Cuts it into parts of at most `bytes`, but keeps sector blocks whole. The parts keep its index.
    pub(crate) fn parts(&self, bytes: usize) -> impl Iterator<Item = Self> {
        let units = match &self.scalars {
            Scalars::Blocks(blocks) => blocks.len(),
            _ => self.points.len(),
        };
        let width = self.points.len() / units;
        let longest = bytes / (width * self.query.point_bytes());
        split(units, longest).map(move |part| Self {
            index: self.index,
            query: self.query,
            points: self.points.start + part.start * width..self.points.start + part.end * width,
            scalars: match &self.scalars {
                Scalars::Blocks(blocks) => {
                    Scalars::Blocks(blocks.start + part.start..blocks.start + part.end)
                }
                other => other.clone(),
            },
        })
    }
}

/// The [values](Chunk::values) of consecutive chunks of one query.
pub(crate) fn span_values(span: &[Chunk], circuit: &Circuit) -> Range<usize> {
    span[0].values(circuit).start..span[span.len() - 1].values(circuit).end
}

/// Chunks of at most `bytes`, in file order and without b_g1. A chunk of private variables holds whole sector blocks.
pub(crate) fn plan(circuit: &Circuit, bytes: usize) -> Vec<Chunk> {
    let density = Density::of(circuit);
    let whole = |query, points, scalars| Chunk {
        index: 0,
        query,
        points,
        scalars,
    };
    let h = 0..(1 << circuit.log_domain()) - 1;
    let mut chunks = Vec::from_iter(whole(Query::H, h, Scalars::Quotient).parts(bytes));
    for (query, inputs, per_block) in [
        (Query::L, 0, circuit.block_aux()),
        (Query::A, circuit.inputs(), density.a.len()),
        // The constant one is the only public input in B.
        (Query::BG2, 1, density.b.len()),
    ] {
        if inputs > 0 {
            chunks.push(whole(query, 0..inputs, Scalars::Inputs));
        }
        let points = inputs..inputs + circuit.blocks * per_block;
        chunks.extend(whole(query, points, Scalars::Blocks(0..circuit.blocks)).parts(bytes));
    }
    for (index, chunk) in chunks.iter_mut().enumerate() {
        chunk.index = index;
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
