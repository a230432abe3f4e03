//! The three sums of a proof, on any device.

use blst::{blst_p1, blst_p2};

use crate::chunk_sum::checked_sum;
use crate::chunks::Chunk;
use crate::device::{Device, Proving};
use crate::error::{ProveError, bad_parameters};
use crate::group::{Affine, G1, G2};
use crate::params_file::{Key, Query};
use crate::progress::msm_work;
use crate::proof::{Proof, Randomisers, assemble};
use crate::quotient::quotient;
use crate::{CardUse, Phase};

/// The MSMs over the chunks that are finished. They are on the host, so another device can continue them.
pub(crate) struct Sums {
    a: blst_p1,
    b: blst_p2,
    /// The queries h and l together.
    c: blst_p1,
    /// For each chunk of the plan.
    is_finished: Vec<bool>,
    /// Describes the first span that blst had to repeat.
    fault: Option<String>,
}

impl Sums {
    pub(crate) fn new(chunks: usize) -> Self {
        Self {
            a: G1::infinity(),
            b: G2::infinity(),
            c: G1::infinity(),
            is_finished: vec![false; chunks],
            fault: None,
        }
    }

    /// Adds the spans in order. The device computes the quotient before the first span of the query h.
    pub(crate) fn add<D: Device>(
        &mut self,
        device: &mut D,
        proving: &Proving<'_>,
        spans: &[&[Chunk]],
        on_phase: &mut dyn FnMut(Phase),
    ) -> Result<(), D::Error> {
        let first_of_h = spans.iter().position(|span| span[0].query == Query::H);
        for (position, span) in spans.iter().enumerate() {
            if Some(position) == first_of_h {
                let rows = device.rows()?;
                on_phase(Phase::Fft);
                quotient(device, proving.circuit, rows)?;
                on_phase(Phase::Msm);
            }
            let fault = &mut self.fault;
            match span[0].query {
                Query::A => G1::add(
                    &mut self.a,
                    &checked_sum::<G1, D>(device, proving, span, fault)?,
                ),
                Query::BG2 => G2::add(
                    &mut self.b,
                    &checked_sum::<G2, D>(device, proving, span, fault)?,
                ),
                _ => G1::add(
                    &mut self.c,
                    &checked_sum::<G1, D>(device, proving, span, fault)?,
                ),
            }
            for chunk in *span {
                self.is_finished[chunk.index] = true;
            }
        }
        Ok(())
    }

    /// The chunks that are not finished, in the order of the plan.
    pub(crate) fn pending<'a>(&self, proving: &Proving<'a>) -> impl Iterator<Item = &'a Chunk> {
        let chunks = proving.parameters.chunks.iter();
        chunks.filter(|chunk| !self.is_finished[chunk.index])
    }

    pub(crate) fn finished_work(&self, proving: &Proving<'_>) -> usize {
        let chunks = proving.parameters.chunks.iter();
        let finished = chunks.filter(|chunk| self.is_finished[chunk.index]);
        finished
            .map(|chunk| msm_work(chunk, proving.distinct))
            .sum()
    }

    pub(crate) fn into_proof(
        self,
        key: &Key,
        randomisers: &Randomisers,
        card: Option<CardUse>,
    ) -> Result<Proof, ProveError> {
        let bytes = assemble(key, self.a, self.b, self.c, randomisers);
        Ok(Proof {
            bytes: bytes.ok_or_else(|| bad_parameters("the proof has a point at infinity"))?,
            fault: self.fault,
            card,
        })
    }
}
