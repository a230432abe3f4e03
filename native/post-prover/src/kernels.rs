//! Runs the FFTs and MSMs of a proof on a GPU.
//!
//! Each kernel call handles one FFT or one chunk of points, so the proof can release the GPU every few seconds.

use std::slice;

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use rayon::prelude::*;

use crate::arithmetic::Curve;
use crate::buffer::Buffer;
use crate::chunks::plan;
use crate::msm::Terms;
use crate::params_file::Query;
use crate::{Circuit, Exponent, Fft, G1, G2, Options, ProveError};

/// The operations that run on a GPU. An error is the driver's message.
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

impl Circuit {
    /// The number of terms in each MSM that a GPU gets, in G1 and in G2, if no terms are merged.
    pub fn gpu_msm_lengths(&self) -> (Vec<usize>, Vec<usize>) {
        let mut in_g1 = Vec::new();
        let mut in_g2 = Vec::new();
        for chunk in plan(self, Options::default().chunk_bytes) {
            match chunk.query {
                Query::BG2 => in_g2.push(chunk.points.len()),
                _ => in_g1.push(chunk.points.len()),
            }
        }
        (in_g1, in_g2)
    }
}

/// A group that has an MSM kernel.
pub(crate) trait OnGpu: Curve {
    fn msm(
        kernels: &mut dyn Kernels,
        points: &[Self],
        scalars: Vec<Exponent>,
    ) -> Result<Self::Sum, String>;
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
}

/// The GPU of one proof.
pub(crate) struct Gpu<'a> {
    pub(crate) kernels: &'a mut dyn Kernels,
    /// Called before each FFT and each chunk, while no kernel runs.
    pub(crate) before_step: &'a mut dyn FnMut(),
}

impl Gpu<'_> {
    pub(crate) fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), ProveError> {
        (self.before_step)();
        self.kernels.fft(values, fft).map_err(ProveError::Device)
    }

    /// Lays out a chunk's terms as two flat arrays, and sums them.
    pub(crate) fn msm<P: OnGpu>(
        &mut self,
        points: &[P],
        terms: &[Terms<'_, P>],
    ) -> Result<P::Sum, ProveError> {
        (self.before_step)();
        // Merging adds terms of its own. Other terms have the chunk's points in order, in runs of equal length.
        let sum = if self.kernels.wants_merged_terms() && terms.len() > 1 {
            let (points, scalars) = without_zeros(terms)?;
            P::msm(self.kernels, points.view(), scalars)
        } else {
            let width = terms[0].scalars.len();
            let exponent = |index: usize| terms[index / width].scalars[index % width].exponent();
            let scalars = (0..points.len()).into_par_iter().map(exponent).collect();
            P::msm(self.kernels, points, scalars)
        };
        sum.map_err(ProveError::Device)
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
