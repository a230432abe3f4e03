//! A proof whose vectors are in the host's memory. The CPU computes its FFTs and MSMs, or a GPU does, with copies of the operands.
//!
//! Synthesis is a small part of such a proof, so it runs three times: for A and B, for C, and for the variables. The host then never
//! holds more than two vectors of the domain's size. With the two chunks that are read meanwhile, that is up to 11 GB at 32 GiB.

use std::borrow::Cow;

use blstrs::Scalar;
use rayon::prelude::*;

use crate::assignment::synthesize_into;
use crate::buffer::Buffer;
use crate::chunks::{Chunk, Scalars, span_values};
use crate::cpu_msm::cpu_msm;
use crate::device::{Device, Proving};
use crate::kernels::{GpuCalls, OnGpu};
use crate::parameters::Loaded;
use crate::progress::{block_work, fft_work, msm_work};
use crate::terms::chunk_terms;
use crate::{Fft, ProveError, Signed};

/// The syntheses that count as progress. The first one is a phase of its own.
pub(crate) const LATER_SYNTHESES: usize = 2;

/// The scalars that the host holds. The variables replace the quotient, so the query h must come first.
enum Held {
    Nothing,
    Quotient(Buffer),
    Variables {
        private: Buffer,
        public: Vec<Signed>,
    },
}

pub(crate) struct Host<'a, 'g> {
    proving: &'a Proving<'a>,
    /// Yields the points of each chunk in turn.
    points: &'a mut dyn Iterator<Item = Loaded>,
    gpu: Option<&'a mut GpuCalls<'g>>,
    held: Held,
}

impl<'a, 'g> Host<'a, 'g> {
    pub(crate) fn new(
        proving: &'a Proving<'a>,
        points: &'a mut dyn Iterator<Item = Loaded>,
        gpu: Option<&'a mut GpuCalls<'g>>,
    ) -> Self {
        Self {
            proving,
            points,
            gpu,
            held: Held::Nothing,
        }
    }

    /// See [`synthesize_into`].
    fn synthesize(
        &self,
        rows: [&mut [Scalar]; 3],
        variables: &mut [Signed],
        work_per_block: usize,
    ) -> Result<Vec<Scalar>, ProveError> {
        let Proving {
            circuit,
            blocks,
            progress,
            ..
        } = self.proving;
        let on_block = &|| progress.advance(work_per_block);
        synthesize_into(circuit, blocks, rows, variables, on_block)
    }

    /// Beside a GPU, the time of a synthesis depends on the host, so it counts as no work.
    fn later_block_work(&self) -> usize {
        match self.gpu {
            Some(_) => 0,
            None => block_work(self.proving.circuit),
        }
    }

    fn synthesize_variables(&mut self) -> Result<(), ProveError> {
        // The quotient's memory must be free first.
        self.held = Held::Nothing;
        let mut private = Buffer::new::<Signed>(self.proving.circuit.aux())?;
        let work = self.later_block_work();
        let inputs = self.synthesize(Default::default(), private.view_mut(), work)?;
        let public = inputs.iter().map(Signed::from).collect();
        self.held = Held::Variables { private, public };
        Ok(())
    }
}

impl Held {
    /// `None` if the span needs other scalars.
    fn values(&self, proving: &Proving<'_>, span: &[Chunk]) -> Option<&[Signed]> {
        let all = match (self, &span[0].scalars) {
            (Self::Quotient(quotient), Scalars::Quotient) => quotient.view(),
            (Self::Variables { private, .. }, Scalars::Blocks(_)) => private.view(),
            (Self::Variables { public, .. }, Scalars::Inputs) => &public[..],
            _ => return None,
        };
        Some(&all[span_values(span, proving.circuit)])
    }
}

impl Device for Host<'_, '_> {
    type Vector = Buffer;
    type Error = ProveError;

    fn name(&self) -> String {
        let arithmetic = self.proving.parameters.options.arithmetic;
        match self.gpu {
            Some(_) => "the GPU".to_string(),
            None => format!("the {} arithmetic", arithmetic.name()),
        }
    }

    fn rows(&mut self) -> Result<[Buffer; 2], ProveError> {
        let vector = || Buffer::new::<Scalar>(1 << self.proving.circuit.log_domain());
        let (mut a, mut b) = (vector()?, vector()?);
        self.synthesize([a.view_mut(), b.view_mut(), &mut []], &mut [], 0)?;
        Ok([a, b])
    }

    fn row_c(&mut self, mut spent: Buffer) -> Result<Buffer, ProveError> {
        let work = self.later_block_work();
        self.synthesize([&mut [], &mut [], spent.view_mut()], &mut [], work)?;
        Ok(spent)
    }

    fn fft(&mut self, values: &mut Buffer, fft: Fft) -> Result<(), ProveError> {
        let progress = self.proving.progress;
        if let Some(gpu) = &mut self.gpu {
            gpu.fft(values.view_mut(), fft)?;
            progress.advance(fft_work(self.proving.circuit));
        } else {
            let arithmetic = self.proving.parameters.options.arithmetic;
            arithmetic.fft(values.view_mut(), fft, &|work| progress.advance(work));
        }
        Ok(())
    }

    fn multiply(&mut self, a: &mut Buffer, b: &Buffer) -> Result<(), ProveError> {
        let pairs = a
            .view_mut::<Scalar>()
            .par_iter_mut()
            .zip(b.view::<Scalar>());
        pairs.for_each(|(a, b)| *a *= b);
        Ok(())
    }

    fn set_quotient(
        &mut self,
        mut a: Buffer,
        mut c: Buffer,
        factor: Scalar,
    ) -> Result<(), ProveError> {
        let pairs = a
            .view_mut::<Scalar>()
            .par_iter_mut()
            .zip(c.view::<Scalar>());
        pairs.for_each(|(a, c)| {
            *a -= c;
            *a *= &factor;
        });
        let pairs = c
            .view_mut::<Signed>()
            .par_iter_mut()
            .zip(a.view::<Scalar>());
        pairs.for_each(|(h, a)| *h = a.into());
        self.held = Held::Quotient(c);
        Ok(())
    }

    fn msm<P: OnGpu>(&mut self, span: &[Chunk]) -> Result<Option<P::Sum>, ProveError> {
        let proving = self.proving;
        if self.held.values(proving, span).is_none() {
            self.synthesize_variables()?;
        }
        let values = self.held.values(proving, span).expect("h comes first");
        let arithmetic = proving.parameters.options.arithmetic;
        let next = &mut |_: &Chunk| self.points.next().expect("every chunk is loaded");
        let work = &|chunk: &Chunk| msm_work(chunk, proving.distinct);
        let Some(gpu) = &mut self.gpu else {
            return cpu_msm::<P>(proving, arithmetic, span, next, values, work).map(Some);
        };
        let [chunk] = span else {
            unreachable!("a GPU sums one chunk at a time")
        };
        let points = next(chunk)?;
        // Equal scalars fill a kernel's buckets unevenly, so the padding is merged for all kernels.
        let merges = gpu.wants_merged_terms() || chunk.copies_from(proving.distinct) > 0;
        let merge_with = merges.then_some(arithmetic);
        let terms = chunk_terms::<P>(proving, chunk, points.view(), values, merge_with);
        let sum = gpu.msm(points.view(), &terms, merges)?;
        proving.progress.advance(work(chunk));
        Ok(Some(sum))
    }

    fn values(&self, span: &[Chunk]) -> Result<Cow<'_, [Signed]>, ProveError> {
        let values = self.held.values(self.proving, span);
        Ok(values.expect("the span was just summed").into())
    }
}
