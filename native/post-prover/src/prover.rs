//! One Groth16 proof: synthesis, FFTs, MSMs and the final three points.
//!
//! Synthesis is under 1 % of a proof, so it runs three times: for A and B, for C, and for the variables. The prover then never holds
//! more than two vectors of the domain's size. With the twiddle factors, that is 11 GB for a 32 GiB partition.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use blstrs::Scalar;
use rayon::prelude::*;

use crate::assignment::synthesize_into;
use crate::buffer::Buffer;
use crate::error::{bad_parameters, ProveError};
use crate::fft::Domain;
use crate::group::{Affine, G1, G2};
use crate::lanes::Curve;
use crate::msm::{msm, MergeEqual, Terms};
use crate::parameters::{multiples_bytes, Chunk, Options, Parameters, Scalars};
use crate::params_file::Query;
use crate::proof::{assemble, Randomisers, PROOF_BYTES};
use crate::{Block, Circuit, Density, Signed};

/// The phases of a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Computing the witness.
    Synthesis,
    /// Computing the quotient polynomial h.
    Fft,
    /// Reading the points and multiplying them.
    Msm,
}

/// Proves one circuit. Between proofs it holds only resident points.
pub struct Prover {
    circuit: Circuit,
    density: Density,
    parameters: Parameters,
}

impl Prover {
    /// Checks that the `.params` file matches the circuit.
    pub fn open(path: &Path, circuit: Circuit, options: Options) -> Result<Self, ProveError> {
        Ok(Self {
            circuit,
            density: Density::of(&circuit),
            parameters: Parameters::open(path, circuit, options)?,
        })
    }

    /// The options that it was opened with.
    pub fn options(&self) -> Options {
        self.parameters.options
    }

    /// Memory that precomputed multiples take.
    pub fn multiples_bytes(&self) -> u64 {
        multiples_bytes(&self.parameters.chunks)
    }

    /// Proves the blocks, padded with the last one. The result depends only on the blocks, the parameters and the randomisers.
    ///
    /// `on_phase` is called when a phase starts. `on_progress` is called from any thread after each piece of work, including reads,
    /// with the finished permille of the FFTs and MSMs.
    pub fn prove(
        &self,
        blocks: &[Block<'_>],
        randomisers: &Randomisers,
        on_phase: &mut dyn FnMut(Phase),
        on_progress: &(dyn Fn(usize) + Sync),
    ) -> Result<[u8; PROOF_BYTES], ProveError> {
        let Self {
            circuit,
            parameters,
            ..
        } = self;
        // A missing or truncated file must fail before the FFTs.
        let file = parameters.file()?;
        let total =
            Domain::work(circuit.log_domain()) + parameters.chunks.iter().map(work).sum::<usize>();
        let done = AtomicUsize::new(0);
        let advance =
            |work| on_progress((done.fetch_add(work, Ordering::Relaxed) + work) * 1000 / total);

        on_phase(Phase::Synthesis);
        let size = 1 << circuit.log_domain();
        let (mut a, mut b) = (Buffer::new::<Scalar>(size)?, Buffer::new::<Scalar>(size)?);
        let write_rows =
            |rows: [&mut [Scalar]; 3]| synthesize_into::<Signed>(circuit, blocks, rows, &mut []);
        let inputs = write_rows([a.view_mut(), b.view_mut(), &mut []])?;
        let inputs: Vec<Signed> = inputs.iter().map(Signed::from).collect();

        on_phase(Phase::Fft);
        let write_c = |c: &mut [Scalar]| write_rows([&mut [], &mut [], c]).map(drop);
        let mut values = Domain::new(circuit.log_domain(), &advance).quotient(a, b, write_c)?;

        on_phase(Phase::Msm);
        let (mut a, mut b, mut c) = (G1::infinity(), G2::infinity(), G1::infinity());
        parameters.for_each_chunk(file, &|| advance(0), |chunk, points| {
            if chunk.query == Query::L && chunk.points.start == 0 {
                // The h query is done, so the private variables replace its coefficients.
                values = Buffer::new::<Signed>(circuit.aux())?;
                synthesize_into::<Signed>(circuit, blocks, Default::default(), values.view_mut())?;
            }
            let values = match chunk.scalars {
                Scalars::Inputs => &inputs,
                _ => values.view(),
            };
            match chunk.query {
                Query::A => self.add_chunk::<G1>(&mut a, chunk, points.view(), values, &advance),
                Query::BG2 => self.add_chunk::<G2>(&mut b, chunk, points.view(), values, &advance),
                _ => self.add_chunk::<G1>(&mut c, chunk, points.view(), values, &advance),
            }
        })?;
        assemble(&parameters.key, a, b, c, randomisers)
            .ok_or_else(|| bad_parameters("the proof has a point at infinity"))
    }

    /// Adds the MSM of one chunk to `total`.
    fn add_chunk<P: Curve>(
        &self,
        total: &mut P::Sum,
        chunk: &Chunk,
        points: &[P],
        values: &[Signed],
        advance: &(dyn Fn(usize) + Sync),
    ) -> Result<(), ProveError> {
        let blocks;
        let terms = if let Scalars::Blocks(range) = &chunk.scalars {
            blocks = self.block_terms(chunk, range, points, values);
            blocks.iter().flat_map(BlockTerms::terms).collect()
        } else {
            let scalars = &values[chunk.points.clone()];
            vec![Terms { points, scalars }]
        };
        let windows = &chunk.windows;
        let on_task = || advance(work(chunk) / (windows.rounds * windows.parts));
        let sum = msm(self.options().arithmetic, windows, &terms, &on_task);
        // A damaged point takes the sum off the curve, so one check covers the whole chunk.
        if P::to_affine(&sum).is_some_and(|sum| !sum.is_on_curve()) {
            let Chunk { query, points, .. } = chunk;
            return Err(bad_parameters(format!(
                "one of the points {points:?} of query {query:?} is not on the curve"
            )));
        }
        P::add(total, &sum);
        Ok(())
    }

    /// Selects each block's scalars and merges the equal ones: a sector's paths share their upper hashes, and selections copy values.
    ///
    /// Padding blocks are deliberately not merged with each other. The scheduler assumes that all partitions take equally long.
    fn block_terms<'a, P: Curve>(
        &self,
        chunk: &Chunk,
        blocks: &Range<usize>,
        points: &'a [P],
        variables: &[Signed],
    ) -> Vec<BlockTerms<'a, P>> {
        let len = self.circuit.block_aux();
        let variables = variables[blocks.start * len..blocks.end * len].par_chunks(len);
        let block = |(variables, points): (&[Signed], &'a [P])| {
            let select = |offsets: &[u32]| offsets.iter().map(|&i| variables[i as usize]).collect();
            let mut scalars: Vec<Signed> = match chunk.query {
                Query::A => select(&self.density.a),
                Query::BG2 => select(&self.density.b),
                _ => variables.to_vec(),
            };
            let merged = match chunk.windows.multiples() {
                1 => self.options().arithmetic.run(MergeEqual {
                    points,
                    scalars: &mut scalars,
                }),
                _ => Default::default(),
            };
            BlockTerms {
                points,
                scalars,
                merged,
            }
        };
        variables
            .zip(points.par_chunks(points.len() / blocks.len()))
            .map(block)
            .collect()
    }
}

/// The terms of one sector block.
struct BlockTerms<'a, P> {
    points: &'a [P],
    scalars: Vec<Signed>,
    merged: (Vec<P>, Vec<Signed>),
}

impl<P> BlockTerms<'_, P> {
    fn terms(&self) -> [Terms<'_, P>; 2] {
        [
            (self.points, &self.scalars),
            (&self.merged.0, &self.merged.1),
        ]
        .map(|(points, scalars)| Terms { points, scalars })
    }
}

/// Approximate cost of a chunk's MSM, in the unit of [`Domain::work`].
fn work(chunk: &Chunk) -> usize {
    chunk.points.len() * if chunk.query == Query::BG2 { 750 } else { 300 }
}
