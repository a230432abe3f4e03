//! The CUDA kernels of sppark, on which SupraSeal is built. Unlike SupraSeal, we also run the G2 MSM on the device.
//!
//! sppark's host types have blst's layout, so points and field elements are passed without conversion.

mod driver;

use blst::{blst_fr, blst_p1, blst_p1_affine, blst_p2, blst_p2_affine};
use blstrs::{G1Affine, G2Affine, Scalar};
use post_prover::{Exponent, Fft, Kernels};
use sppark::Error;

pub use driver::{check_driver, driver_version};

unsafe extern "C" {
    fn poster_cuda_toolkit() -> i32;
    fn poster_fft(values: *mut blst_fr, log_size: u32, inverse: bool, coset: bool) -> Error;
    fn poster_msm_g1(
        sum: &mut blst_p1,
        points: *const blst_p1_affine,
        scalars: *const Exponent,
        count: usize,
    ) -> Error;
    fn poster_msm_g2(
        sum: &mut blst_p2,
        points: *const blst_p2_affine,
        scalars: *const Exponent,
        count: usize,
    ) -> Error;
}

/// The CUDA version that compiled the kernels, such as 12060 for 12.6.
pub fn toolkit_version() -> i32 {
    // SAFETY: the function returns a constant.
    unsafe { poster_cuda_toolkit() }
}

/// Runs on the first visible GPU, which must be Volta or newer.
pub struct Sppark;

impl Kernels for Sppark {
    /// These MSMs take about as long per term as the host needs to merge one. Unmerged padding repeats its scalars, which
    /// fills the buckets unevenly and leaves threads idle. So a padded sample overstates the time of a full partition.
    fn wants_merged_terms(&self) -> bool {
        false
    }

    fn fft(&mut self, values: &mut [Scalar], Fft { inverse, coset }: Fft) -> Result<(), String> {
        // SAFETY: `Scalar` is a transparent `blst_fr`, and the call stays within 2^log_size values.
        check(unsafe {
            poster_fft(
                values.as_mut_ptr().cast(),
                values.len().ilog2(),
                inverse,
                coset,
            )
        })
    }

    fn msm_g1(&mut self, points: &[G1Affine], scalars: Vec<Exponent>) -> Result<blst_p1, String> {
        assert_eq!(points.len(), scalars.len());
        let mut sum = blst_p1::default();
        // SAFETY: `G1Affine` is a transparent `blst_p1_affine`, and both slices have `count` elements.
        check(unsafe {
            poster_msm_g1(
                &mut sum,
                points.as_ptr().cast(),
                scalars.as_ptr(),
                points.len(),
            )
        })?;
        Ok(sum)
    }

    fn msm_g2(&mut self, points: &[G2Affine], scalars: Vec<Exponent>) -> Result<blst_p2, String> {
        assert_eq!(points.len(), scalars.len());
        let mut sum = blst_p2::default();
        // SAFETY: as in `msm_g1`.
        check(unsafe {
            poster_msm_g2(
                &mut sum,
                points.as_ptr().cast(),
                scalars.as_ptr(),
                points.len(),
            )
        })?;
        Ok(sum)
    }
}

fn check(status: Error) -> Result<(), String> {
    match status.code {
        0 => Ok(()),
        _ => Err(format!("sppark: {status}")),
    }
}
