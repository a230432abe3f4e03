//! sppark with operands in the host's memory, for a card that has room for only one vector. No call leaves anything on the card.

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use post_prover::{Address, Card, CardResult, Exponent, Fft, Kernels};

use crate::Sppark;
use crate::ffi::{check, poster_download, poster_trim, poster_upload};
use crate::msm::{Sum, msm};

impl Kernels for Sppark {
    /// These MSMs take about as long per term as the host needs to merge one.
    fn wants_merged_terms(&self) -> bool {
        false
    }

    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> CardResult {
        let bytes = size_of_val(values);
        let copy = self.allocate(bytes)?;
        let result = fft_by_way_of(copy, values, fft);
        result.and(self.release(copy))
    }

    fn msm_g1(&mut self, points: &[G1Affine], scalars: Vec<Exponent>) -> CardResult<blst_p1> {
        // SAFETY: `G1Affine` is a transparent `blst_p1_affine`.
        unsafe { host_msm(points, &scalars) }
    }

    fn msm_g2(&mut self, points: &[G2Affine], scalars: Vec<Exponent>) -> CardResult<blst_p2> {
        // SAFETY: `G2Affine` is a transparent `blst_p2_affine`.
        unsafe { host_msm(points, &scalars) }
    }
}

/// Transforms `values` by way of `copy`, which has room for them.
fn fft_by_way_of(copy: Address, values: &mut [Scalar], fft: Fft) -> CardResult {
    let bytes = size_of_val(values);
    // SAFETY: the call reads only the slice.
    check(unsafe { poster_upload(copy, values.as_ptr().cast(), bytes) })?;
    Card::fft(&Sppark, copy, values.len().ilog2(), fft)?;
    // SAFETY: the call writes only the slice, and `Scalar` is a transparent `blst_fr`.
    check(unsafe { poster_download(values.as_mut_ptr().cast(), copy, bytes) })
}

/// # Safety
/// `P` must have the layout of blst's affine point in the group of `S`.
unsafe fn host_msm<P, S: Sum>(points: &[P], scalars: &[Exponent]) -> CardResult<S> {
    assert_eq!(points.len(), scalars.len());
    let bases = Address(points.as_ptr().expose_provenance());
    let exponents = Address(scalars.as_ptr().expose_provenance());
    // SAFETY: both slices have that many elements.
    let sum = unsafe { msm(bases, exponents, points.len(), false) };
    let trimmed = check(poster_trim());
    sum.and_then(|sum| trimmed.and(Ok(sum)))
}
