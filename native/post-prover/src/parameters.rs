//! Supplies the points of a `.params` file to the prover, one chunk at a time.
//!
//! A streaming prover reads each chunk once per proof and drops it after use. A resident prover does the same in its first proof,
//! but keeps the decoded chunks. In both modes a thread reads the next chunk while the prover works on the current one.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::mpsc::sync_channel;
use std::sync::OnceLock;
use std::thread;

use rayon::prelude::*;

use crate::buffer::{Buffer, Pod};
use crate::error::{bad_parameters, ProveError};
use crate::group::{Affine, G1, G2};
use crate::params_file::{decode, Key, ParamsFile, Query};
use crate::windows::Windows;
use crate::{Arithmetic, Circuit, Density};

/// Points that one task decodes.
const DECODE_POINTS: usize = 1024;

/// How a prover holds its points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// The field arithmetic to use.
    pub arithmetic: Arithmetic,
    /// Keep decoded points in memory between proofs.
    pub resident: bool,
    /// Memory for precomputed multiples of resident points. Multiples speed up small MSMs.
    pub multiples_bytes: u64,
    /// Largest chunk. Streaming holds two chunks, and every chunk costs one bucket reduction per window.
    pub chunk_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            arithmetic: Arithmetic::detect(),
            resident: false,
            multiples_bytes: 0,
            chunk_bytes: 1 << 30,
        }
    }
}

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
    pub(crate) query: Query,
    pub(crate) points: Range<usize>,
    pub(crate) scalars: Scalars,
    pub(crate) windows: Windows,
    resident: OnceLock<Buffer>,
}

impl Chunk {
    /// The error for a point that is not on the curve.
    pub(crate) fn damaged(&self) -> ProveError {
        let Self { query, points, .. } = self;
        bad_parameters(format!(
            "one of the points {points:?} of query {query:?} is not on the curve"
        ))
    }
}

/// The parameters of one circuit.
pub(crate) struct Parameters {
    path: PathBuf,
    circuit: Circuit,
    pub(crate) options: Options,
    pub(crate) key: Key,
    /// In file order, without b_g1.
    pub(crate) chunks: Vec<Chunk>,
}

impl Parameters {
    /// Checks the file's length and counts and reads the key. The first proof reads the other points.
    pub(crate) fn open(
        path: &Path,
        circuit: Circuit,
        options: Options,
    ) -> Result<Self, ProveError> {
        let density = Density::of(&circuit);
        let plan = |rounds| plan_chunks(&circuit, &density, options.chunk_bytes, rounds);
        // Fewer rounds need more multiples: take the fewest rounds that fit.
        let with_multiples = (1..Windows::ROUNDS_MAX)
            .filter(|_| options.resident && options.multiples_bytes > 0)
            .map(plan)
            .find(|chunks| multiples_bytes(chunks) <= options.multiples_bytes);
        Ok(Self {
            path: path.to_path_buf(),
            circuit,
            options,
            key: ParamsFile::open(path, &circuit)?.key()?,
            chunks: with_multiples.unwrap_or_else(|| plan(Windows::ROUNDS_MAX)),
        })
    }

    /// Opens the file for one proof, unless all points are resident. Opening it anew survives a remount or a replaced file.
    pub(crate) fn file(&self) -> Result<Option<ParamsFile>, ProveError> {
        let is_needed = self
            .chunks
            .iter()
            .any(|chunk| chunk.resident.get().is_none());
        is_needed
            .then(|| ParamsFile::open(&self.path, &self.circuit))
            .transpose()
    }

    /// Calls `visit` with each chunk and its decoded points. `on_progress` is called during reading and decoding.
    pub(crate) fn for_each_chunk(
        &self,
        file: Option<ParamsFile>,
        on_progress: &(dyn Fn() + Sync),
        mut visit: impl FnMut(&Chunk, &Buffer) -> Result<(), ProveError>,
    ) -> Result<(), ProveError> {
        // Both threads follow one snapshot, because a concurrent proof may make more chunks resident.
        let chunks = self
            .chunks
            .iter()
            .map(|chunk| (chunk, chunk.resident.get()));
        let chunks: &Vec<_> = &chunks.collect();
        thread::scope(|scope| {
            let (sender, receiver) = sync_channel(0);
            if let Some(file) = file {
                scope.spawn(move || {
                    let mut missing = chunks.iter().filter(|(_, resident)| resident.is_none());
                    missing.try_for_each(|(Chunk { query, points, .. }, _)| {
                        sender.send(file.read(*query, points.start, points.len(), on_progress))
                    })
                });
            }
            for &(chunk, resident) in chunks {
                if let Some(points) = resident {
                    visit(chunk, points)?;
                    continue;
                }
                let encoded = receiver
                    .recv()
                    .expect("the reader sends every missing chunk")?;
                let points = match chunk.query {
                    Query::BG2 => self.decode::<G2>(chunk, encoded, on_progress)?,
                    _ => self.decode::<G1>(chunk, encoded, on_progress)?,
                };
                visit(chunk, &points)?;
                if self.options.resident {
                    chunk.resident.get_or_init(|| points);
                }
            }
            Ok(())
        })
    }

    /// Returns the chunk's points, each followed by its multiples.
    fn decode<P: Affine + Pod>(
        &self,
        chunk: &Chunk,
        mut buffer: Buffer,
        on_progress: &(dyn Fn() + Sync),
    ) -> Result<Buffer, ProveError> {
        let arithmetic = self.options.arithmetic;
        let multiples = chunk.windows.multiples();
        let tasks = buffer.view_mut::<P>().par_chunks_mut(DECODE_POINTS);
        if multiples == 1 {
            tasks.try_for_each(|points| decode(points, arithmetic))?;
            return Ok(buffer);
        }
        let mut table = Buffer::new::<P>(chunk.points.len() * multiples)?;
        let rows = table
            .view_mut::<P>()
            .par_chunks_mut(DECODE_POINTS * multiples);
        tasks.zip(rows).try_for_each(|(bases, rows)| {
            decode(bases, Arithmetic::Plain)?;
            for (base, row) in bases.iter().zip(rows.chunks_exact_mut(multiples)) {
                fill_multiples(base, chunk.windows.shift(), row)?;
            }
            rows.iter_mut().for_each(|point| arithmetic.import(point));
            on_progress();
            Ok::<(), ProveError>(())
        })?;
        Ok(table)
    }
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
    let mut push = |query, points: Range<usize>, scalars| {
        chunks.push(Chunk {
            query,
            windows: Windows::new(points.len(), rounds, rayon::current_num_threads()),
            points,
            scalars,
            resident: OnceLock::new(),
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
        (chunk.windows.multiples() - 1) * chunk.points.len() * chunk.query.point_bytes()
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
                assert_eq!(chunk.windows.multiples(), 1);
                covered[chunk.query as usize] = chunk.points.end;
            }
            let [h, l, a, _, b_g2] = circuit.parameter_counts();
            assert_eq!(covered, [h, l, a, 0, b_g2]);
        }
    }
}
