//! bellperson's CUDA and OpenCL kernels, for post-prover. bellperson's own wrappers fall back to the CPU, so we call the kernels directly.

use std::sync::Arc;

use bellperson::gpu::{CpuGpuMultiexpKernel, GpuError, GpuName, LockedFftKernel};
use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use ec_gpu_gen::threadpool::Worker;
use group::prime::PrimeCurveAffine;
use post_prover::{Exponent, Fft, Kernels};
use rayon::prelude::*;
use rust_gpu_tools::Device;

/// An allowance for the driver's context and the kernels' code.
const DRIVER_BYTES: u64 = 1 << 28;

/// Loads each kernel at its first use. A loaded kernel holds no buffers between calls.
#[derive(Default)]
pub(crate) struct Bellperson {
    fft: Option<LockedFftKernel<'static, Scalar>>,
    g1: Option<CpuGpuMultiexpKernel<'static, G1Affine>>,
    g2: Option<CpuGpuMultiexpKernel<'static, G2Affine>>,
}

impl Kernels for Bellperson {
    fn wants_merged_terms(&self) -> bool {
        true
    }

    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), String> {
        if !fft_fits(values) {
            fft.run_on_cpu(values);
            return Ok(());
        }
        let kernel = self.fft.get_or_insert_with(|| LockedFftKernel::new(true));
        let log_size = values.len().ilog2();
        fft.run(values, |values, root| {
            let result = kernel.with(|kernel| Ok(kernel.radix_fft(values, &root, log_size)?));
            if matches!(result, Err(GpuError::KernelUninitialized)) {
                // bellperson discards the reason. The MSM kernel is in the same program and reports it.
                load::<G1Affine>()?;
            }
            result.map_err(|error| format!("an FFT failed: {error}"))
        })
    }

    fn msm_g1(&mut self, points: &[G1Affine], scalars: Vec<Exponent>) -> Result<blst_p1, String> {
        Ok(*msm(&mut self.g1, points, scalars)?.as_ref())
    }

    fn msm_g2(&mut self, points: &[G2Affine], scalars: Vec<Exponent>) -> Result<blst_p2, String> {
        Ok(*msm(&mut self.g2, points, scalars)?.as_ref())
    }
}

/// bellperson's FFT holds the values twice, which takes 8 GiB for a full partition. A smaller card can still run the MSMs,
/// which are most of a proof's work.
fn fft_fits(values: &[Scalar]) -> bool {
    let needed = 2 * size_of_val(values) as u64 + DRIVER_BYTES;
    Device::all().iter().all(|device| device.memory() >= needed)
}

fn load<G: PrimeCurveAffine + GpuName>() -> Result<CpuGpuMultiexpKernel<'static, G>, String> {
    CpuGpuMultiexpKernel::create(&Device::all())
        .map_err(|error| format!("the kernels cannot be loaded: {error}"))
}

fn msm<G: PrimeCurveAffine<Scalar = Scalar> + GpuName>(
    loaded: &mut Option<CpuGpuMultiexpKernel<'static, G>>,
    points: &[G],
    scalars: Vec<Exponent>,
) -> Result<G::Curve, String> {
    let kernel = match loaded {
        Some(kernel) => kernel,
        None => loaded.insert(load()?),
    };
    let points = Arc::new(points.par_iter().copied().collect());
    kernel
        .multiexp(&Worker::new(), points, Arc::new(scalars), 0)
        .map_err(|error| format!("an MSM failed: {error}"))
}
