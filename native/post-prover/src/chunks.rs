//! Cuts the queries of a `.params` file into chunks, and decides how many multiples of each point are precomputed.

use std::mem::discriminant;
use std::ops::Range;

use crate::error::{bad_parameters, ProveError};
use crate::group::Affine;
use crate::params_file::Query;
use crate::windows::Windows;
use crate::{Circuit, Density, Options};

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
    pub(crate) windows: Windows,
}

impl Chunk {
    /// Whether the next chunk has points of the same query, and scalars from the same vector.
    pub(crate) fn is_continued_by(&self, next: &Self) -> bool {
        self.query == next.query && discriminant(&self.scalars) == discriminant(&next.scalars)
    }

    /// Writes each base, followed by its multiples, to `rows`. Both are in blst's form.
    pub(crate) fn fill_multiples<P: Affine>(
        &self,
        bases: &[P],
        rows: &mut [P],
    ) -> Result<(), ProveError> {
        let rows = rows.chunks_exact_mut(self.windows.multiples);
        bases
            .iter()
            .zip(rows)
            .try_for_each(|(base, row)| fill_multiples(base, self.windows.shift(), row))
    }
}

/// The chunks in file order, without b_g1.
pub(crate) fn plan(circuit: &Circuit, options: &Options) -> Vec<Chunk> {
    let density = Density::of(circuit);
    let plan = |rounds| plan_chunks(circuit, &density, options.chunk_bytes, rounds);
    // Fewer rounds need more multiples: take the fewest rounds that fit.
    (1..Windows::ROUNDS_MAX)
        .filter(|_| options.resident && options.multiples_bytes > 0)
        .map(plan)
        .find(|chunks| multiples_bytes(chunks) <= options.multiples_bytes)
        .unwrap_or_else(|| plan(Windows::ROUNDS_MAX))
}

/// Writes the base, and then each point as 2^shift times the previous one.
fn fill_multiples<P: Affine>(base: &P, shift: usize, row: &mut [P]) -> Result<(), ProveError> {
    let mut sum = P::infinity();
    P::add_point(&mut sum, base);
    row[0] = *base;
    for point in &mut row[1..] {
        P::double(&mut sum, shift);
        *point = P::to_affine(&sum).ok_or_else(|| bad_parameters("a point has a small order"))?;
    }
    Ok(())
}

/// Cuts the queries into chunks. A chunk of private variables holds whole sector blocks.
fn plan_chunks(circuit: &Circuit, density: &Density, bytes: usize, rounds: usize) -> Vec<Chunk> {
    let mut chunks = Vec::new();
    let mut push = |query: Query, points: Range<usize>, scalars| {
        chunks.push(Chunk {
            index: chunks.len(),
            query,
            windows: Windows::new(
                points.len(),
                query.point_bytes(),
                rounds,
                rayon::current_num_threads(),
            ),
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

/// Memory that the multiples take in addition to the points.
pub(crate) fn multiples_bytes(chunks: &[Chunk]) -> u64 {
    let bytes = |chunk: &Chunk| {
        (chunk.windows.multiples - 1) * chunk.points.len() * chunk.query.point_bytes()
    };
    chunks.iter().map(bytes).sum::<usize>() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounded_chunks_cover_every_needed_point_once_in_all_published_circuits() {
        for number in (0..5).chain(10..15) {
            let circuit = Circuit::of(frames::ProofType::from_number(number).unwrap());
            let bytes = Options::default().chunk_bytes;
            let mut covered = [0; 5];
            for chunk in plan_chunks(&circuit, &Density::of(&circuit), bytes, Windows::ROUNDS_MAX) {
                assert_eq!(chunk.points.start, covered[chunk.query as usize]);
                assert!(chunk.points.len() * chunk.query.point_bytes() <= bytes);
                assert_eq!(chunk.windows.multiples, 1);
                covered[chunk.query as usize] = chunk.points.end;
            }
            let [h, l, a, _, b_g2] = circuit.parameter_counts();
            assert_eq!(covered, [h, l, a, 0, b_g2]);
        }
    }
}
