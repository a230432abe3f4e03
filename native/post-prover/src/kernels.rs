//! What a proof gets of a GPU, and the calls of a proof whose vectors are on the host.
//!
//! Each such call handles one FFT or one chunk of points, and leaves nothing on the card. So the proof can give way between any two.

use std::slice;
use std::time::{Duration, Instant};

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use rayon::prelude::*;

use crate::arithmetic::Curve;
use crate::buffer::Buffer;
use crate::msm::Terms;
use crate::{Address, Card, CardResult, Exponent, Fft, G1, G2, ProveError};

/// The GPU of one proof.
pub struct Gpu<'a> {
    /// For a proof whose vectors are on the host.
    pub kernels: &'a mut dyn Kernels,
    /// The same GPU, if its kernels can also work on vectors in its own memory.
    pub card: Option<&'a dyn Card>,
    /// Decides when the proof may use the GPU.
    pub turns: &'a dyn Turns,
}

/// Shares a GPU with other proofs.
pub trait Turns {
    /// Whether another proof needs the GPU now.
    fn must_give_way(&self) -> bool;
    /// Gives way if it must, and blocks until it is this proof's turn. The proof holds nothing on the GPU meanwhile.
    fn wait_for_turn(&self);
    /// Lets others use the GPU until the next [`Self::wait_for_turn`].
    fn end_turn(&self);
}

/// How a proof has used its GPU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CardUse {
    /// The time in the GPU's calls.
    pub busy: Duration,
    /// The memory that it held on the card. `None` if its vectors were on the host.
    pub peak_bytes: Option<usize>,
    /// The vectors of the domain's size that stayed on the card.
    pub vectors: usize,
}

/// The operations that run on a GPU, with operands in the host's memory. An error is the driver's message.
pub trait Kernels {
    /// Whether merging equal scalars on the host saves more time than it costs.
    fn wants_merged_terms(&self) -> bool;
    /// Transforms in place. Input and output are in natural order.
    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), String>;
    /// Σ scalar · point over at least one term.
    fn msm_g1(&mut self, points: &[G1Affine], scalars: Vec<Exponent>) -> Result<blst_p1, String>;
    /// The same in G2.
    fn msm_g2(&mut self, points: &[G2Affine], scalars: Vec<Exponent>) -> Result<blst_p2, String>;
}

/// A group that has an MSM kernel.
pub(crate) trait OnGpu: Curve {
    fn msm(
        kernels: &mut dyn Kernels,
        points: &[Self],
        scalars: Vec<Exponent>,
    ) -> Result<Self::Sum, String>;

    fn msm_on_card(
        card: &dyn Card,
        points: Address,
        scalars: Address,
        count: usize,
    ) -> CardResult<Self::Sum>;
}

impl OnGpu for G1 {
    fn msm(
        kernels: &mut dyn Kernels,
        points: &[G1],
        scalars: Vec<Exponent>,
    ) -> Result<blst_p1, String> {
        // SAFETY: both types are a `blst_p1_affine`.
        let points = unsafe { slice::from_raw_parts(points.as_ptr().cast(), points.len()) };
        kernels.msm_g1(points, scalars)
    }

    fn msm_on_card(
        card: &dyn Card,
        points: Address,
        scalars: Address,
        count: usize,
    ) -> CardResult<Self::Sum> {
        card.msm_g1(points, scalars, count)
    }
}

impl OnGpu for G2 {
    fn msm(
        kernels: &mut dyn Kernels,
        points: &[G2],
        scalars: Vec<Exponent>,
    ) -> Result<blst_p2, String> {
        // SAFETY: both types are a `blst_p2_affine`.
        let points = unsafe { slice::from_raw_parts(points.as_ptr().cast(), points.len()) };
        kernels.msm_g2(points, scalars)
    }

    fn msm_on_card(
        card: &dyn Card,
        points: Address,
        scalars: Address,
        count: usize,
    ) -> CardResult<Self::Sum> {
        card.msm_g2(points, scalars, count)
    }
}

/// Calls the kernels, each in its turn.
pub(crate) struct GpuCalls<'a> {
    pub(crate) kernels: &'a mut dyn Kernels,
    pub(crate) turns: &'a dyn Turns,
    pub(crate) busy: &'a mut Duration,
}

impl GpuCalls<'_> {
    pub(crate) fn wants_merged_terms(&self) -> bool {
        self.kernels.wants_merged_terms()
    }

    pub(crate) fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), ProveError> {
        self.call(|kernels| kernels.fft(values, fft))
    }

    /// Lays out a chunk's terms as two flat arrays, and sums them.
    pub(crate) fn msm<P: OnGpu>(
        &mut self,
        points: &[P],
        terms: &[Terms<'_, P>],
        are_merged: bool,
    ) -> Result<P::Sum, ProveError> {
        // Merging adds terms of its own. Other terms have the chunk's points in order, in runs of equal length.
        if are_merged && terms.len() > 1 {
            let (points, scalars) = without_zeros(terms)?;
            return self.call(|kernels| P::msm(kernels, points.view(), scalars));
        }
        let width = terms[0].scalars.len();
        let exponent = |index: usize| terms[index / width].scalars[index % width].exponent();
        let scalars = (0..points.len()).into_par_iter().map(exponent).collect();
        self.call(|kernels| P::msm(kernels, points, scalars))
    }

    fn call<T>(
        &mut self,
        call: impl FnOnce(&mut dyn Kernels) -> Result<T, String>,
    ) -> Result<T, ProveError> {
        self.turns.wait_for_turn();
        let start = Instant::now();
        let result = call(self.kernels);
        *self.busy += start.elapsed();
        result.map_err(ProveError::Device)
    }
}

/// Concatenates the terms with non-zero scalars, in parallel.
fn without_zeros<P: Curve>(terms: &[Terms<'_, P>]) -> Result<(Buffer, Vec<Exponent>), ProveError> {
    let counts: Vec<usize> = terms.par_iter().map(Terms::non_zero).collect();
    let mut scalars = vec![[0; 32]; counts.iter().sum()];
    let mut points = Buffer::new::<P>(scalars.len())?;
    let mut rest = (points.view_mut::<P>(), &mut scalars[..]);
    let mut take = |count: usize| {
        rest.0
            .split_off_mut(..count)
            .zip(rest.1.split_off_mut(..count))
    };
    let parts: Vec<_> = counts
        .iter()
        .map(|&count| take(count).expect("the counts add up"))
        .collect();
    parts
        .into_par_iter()
        .zip(terms)
        .for_each(|((points, scalars), terms)| {
            let all = terms.points.iter().zip(&*terms.scalars);
            for (index, (point, scalar)) in all.filter(|(_, scalar)| !scalar.is_zero()).enumerate()
            {
                (points[index], scalars[index]) = (*point, scalar.exponent());
            }
        });
    Ok((points, scalars))
}
