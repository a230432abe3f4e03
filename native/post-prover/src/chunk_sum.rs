//! Computes and checks the MSM of each span. On a CPU, a span is all chunks of a query, which share their buckets. On a GPU, it is
//! one chunk.
//!
//! A damaged point or a wrong field operation takes the sum off the curve, so one check covers a whole span. If the points are good,
//! the arithmetic was wrong, and blst computes the sum again.

use std::sync::Arc;

use rayon::prelude::*;

use crate::arithmetic::{Arithmetic, Curve};
use crate::buffer::Buffer;
use crate::chunks::{Chunk, Scalars};
use crate::error::{ProveError, bad_parameters};
use crate::kernels::{Gpu, OnGpu};
use crate::msm::{Msm, Terms};
use crate::parameters::Loaded;
use crate::params_file::Query;
use crate::terms::Blocks;
use crate::windows::Windows;
use crate::{Circuit, Density, Memory, Signed};

/// What the chunks of one proof share.
pub(crate) struct ChunkSums<'a> {
    pub(crate) circuit: &'a Circuit,
    pub(crate) density: &'a Density,
    /// Determines the form of the points.
    pub(crate) arithmetic: Arithmetic,
    pub(crate) memory: Memory,
    pub(crate) gpu: Option<Gpu<'a>>,
    /// The number of blocks before the padding.
    pub(crate) distinct: usize,
    /// Receives finished [`work`].
    pub(crate) advance: &'a (dyn Fn(usize) + Sync),
    /// Describes the first span that blst had to repeat.
    pub(crate) fault: Option<String>,
}

/// The two ways to a chunk's points.
pub(crate) struct ChunkSource<'a> {
    /// Yields every chunk once, in the order of the plan.
    pub(crate) ahead: &'a mut dyn Iterator<Item = Loaded>,
    pub(crate) reload: &'a dyn Fn(&Chunk) -> Loaded,
}

impl ChunkSums<'_> {
    /// The sum of one span. `values` are all scalars of its kind.
    pub(crate) fn of<P: OnGpu>(
        &mut self,
        span: &[Chunk],
        source: &mut ChunkSource<'_>,
        values: &[Signed],
    ) -> Result<P::Sum, ProveError> {
        let mut next = |_: &Chunk| source.ahead.next().expect("every chunk is loaded");
        let (first, last) = (&span[0], &span[span.len() - 1]);
        let (sum, device) = match self.gpu {
            Some(_) => (
                self.on_gpu::<P>(first, next(first)?.view(), values)?,
                "the GPU".to_string(),
            ),
            None => (
                self.on_cpu::<P>(self.arithmetic, span, &mut next, values, work)?,
                format!("the {} arithmetic", self.arithmetic.name()),
            ),
        };
        if is_on_curve::<P>(&sum) {
            return Ok(sum);
        }
        let fault = format!("{device} gave a wrong sum of {}", place(first, last));
        let checked =
            &mut |chunk: &Chunk| self.bases_for_blst::<P>(chunk, (source.reload)(chunk)?.view());
        // A damaged file must fail before the slow repeat, which checks the first chunk itself.
        span[1..]
            .iter()
            .try_for_each(|chunk| checked(chunk).map(drop))?;
        let sum = self.on_cpu::<P>(Arithmetic::Plain, span, checked, values, |_| 0)?;
        if !is_on_curve::<P>(&sum) {
            return Err(ProveError::Arithmetic(format!("{fault}, and so did blst")));
        }
        self.fault.get_or_insert(fault);
        Ok(sum)
    }

    /// Copies the chunk's points into blst's form, and checks them. Resident points must keep their form.
    fn bases_for_blst<P: Curve>(&self, chunk: &Chunk, points: &[P]) -> Loaded {
        let arithmetic = self.arithmetic;
        let mut bases = Buffer::new::<P>(chunk.points.len())?;
        points
            .par_iter()
            .zip(bases.view_mut::<P>())
            .for_each(|(point, base)| {
                *base = *point;
                arithmetic.export(base);
            });
        match bases.view::<P>().par_iter().all(P::is_on_curve) {
            true => Ok(Arc::new(bases)),
            false => Err(bad_parameters(format!(
                "one of {} is not on the curve",
                place(chunk, chunk)
            ))),
        }
    }

    /// Pairs the points with their scalars. With an arithmetic, it merges the private variables that are equal.
    fn terms<'t, P: Curve>(
        &self,
        chunk: &Chunk,
        points: &'t [P],
        values: &'t [Signed],
        merge_with: Option<Arithmetic>,
    ) -> Vec<Terms<'t, P>> {
        let Scalars::Blocks(range) = &chunk.scalars else {
            return vec![Terms::borrowed(points, &values[chunk.points.clone()])];
        };
        let len = self.circuit.block_aux();
        let blocks = Blocks {
            points,
            variables: values[range.start * len..range.end * len]
                .chunks(len)
                .collect(),
            offsets: match chunk.query {
                Query::A => Some(&self.density.a),
                Query::BG2 => Some(&self.density.b),
                _ => None,
            },
        };
        match merge_with {
            Some(arithmetic) if self.circuit.is_winning() => blocks.merged_across(arithmetic),
            Some(arithmetic) => {
                blocks.merged_within((self.distinct - 1).saturating_sub(range.start), arithmetic)
            }
            None => blocks.unmerged(),
        }
    }

    fn on_gpu<P: OnGpu>(
        &mut self,
        chunk: &Chunk,
        points: &[P],
        values: &[Signed],
    ) -> Result<P::Sum, ProveError> {
        let merges = self
            .gpu
            .as_ref()
            .is_some_and(|gpu| gpu.kernels.wants_merged_terms());
        let terms = self.terms(chunk, points, values, merges.then_some(self.arithmetic));
        self.gpu
            .as_mut()
            .expect("there is a GPU")
            .msm(points, &terms)
    }

    /// `work` gives the progress that each chunk reports.
    fn on_cpu<P: Curve>(
        &self,
        arithmetic: Arithmetic,
        span: &[Chunk],
        load: &mut dyn FnMut(&Chunk) -> Loaded,
        values: &[Signed],
        work: fn(&Chunk) -> usize,
    ) -> Result<P::Sum, ProveError> {
        let advance = self.advance;
        let mut shared = None;
        for chunk in span {
            let points = load(chunk)?;
            let terms = self.terms::<P>(chunk, points.view(), values, Some(arithmetic));
            let msm = shared.get_or_insert_with(|| {
                // The other chunks merge about as well as the first.
                let count = terms.par_iter().map(Terms::non_zero).sum::<usize>() * span.len();
                let threads = rayon::current_num_threads();
                Msm::new(
                    arithmetic,
                    Windows::new(count, size_of::<P>(), threads, self.memory),
                    span.len(),
                )
            });
            msm.add(&terms, &|pieces| advance(work(chunk) / pieces));
            // Returning this much memory to the system is too slow for one thread.
            terms.into_par_iter().for_each(drop);
        }
        Ok(shared.expect("a span has a chunk").sum(&|| advance(0)))
    }
}

fn place(first: &Chunk, last: &Chunk) -> String {
    format!(
        "the points {:?} of query {:?}",
        first.points.start..last.points.end,
        first.query
    )
}

fn is_on_curve<P: Curve>(sum: &P::Sum) -> bool {
    P::to_affine(sum).is_none_or(|sum| sum.is_on_curve())
}

/// Approximate cost of a chunk's MSM. The unit is one value in one layer of an FFT.
pub(crate) fn work(chunk: &Chunk) -> usize {
    chunk.points.len() * if chunk.query == Query::BG2 { 750 } else { 300 }
}
