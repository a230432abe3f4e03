//! A GPU that sleeps for an assumed time in place of each FFT and MSM, and computes nothing.

use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G1Projective, G2Affine, G2Projective, Scalar};
use ff::Field;
use group::Group as _;
use post_prover::*;
use rayon::prelude::*;

/// About what sppark takes for each term of a large MSM.
const MSM_TERM_BYTES: usize = 100;

#[derive(Clone, Copy)]
pub struct StandIn {
    pub is_bellperson: bool,
    /// Values per second in an FFT, and terms per second in G1 and in G2.
    pub speeds: [f64; 3],
    pub free_bytes: usize,
}

impl StandIn {
    fn work(&self, count: usize, kind: usize) {
        thread::sleep(Duration::from_secs_f64(count as f64 / self.speeds[kind]));
    }

    /// bellperson takes its points in a vector of its own.
    fn copy<P: Copy + Send + Sync>(&self, points: &[P]) -> Option<Vec<P>> {
        let copy = || points.par_iter().copied().collect();
        std::hint::black_box(self.is_bellperson.then(copy))
    }
}

/// Does the host work of the real wrappers.
impl Kernels for StandIn {
    fn wants_merged_terms(&self) -> bool {
        self.is_bellperson
    }

    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> CardResult {
        if self.is_bellperson {
            fft.run(values, |_, _| Ok(()))?;
        }
        Card::fft(self, Address(0), values.len().ilog2(), fft)
    }

    fn msm_g1(&mut self, points: &[G1Affine], _: Vec<Exponent>) -> CardResult<blst_p1> {
        let _copy = self.copy(points);
        Card::msm_g1(self, Address(0), Address(0), points.len())
    }

    fn msm_g2(&mut self, points: &[G2Affine], _: Vec<Exponent>) -> CardResult<blst_p2> {
        let _copy = self.copy(points);
        Card::msm_g2(self, Address(0), Address(0), points.len())
    }
}

/// A real card copies from a staging buffer without the CPU, so a copy costs nothing here.
impl Card for StandIn {
    fn free_bytes(&self) -> CardResult<usize> {
        Ok(self.free_bytes)
    }

    fn msm_bytes(&self, _: Group, count: usize) -> usize {
        count * MSM_TERM_BYTES
    }

    fn allocate(&self, _: usize) -> CardResult<Address> {
        Ok(Address(0))
    }

    fn release(&self, _: Address) -> CardResult {
        Ok(())
    }

    fn stage(
        &self,
        work: &mut dyn FnMut(&mut [Scalar]) -> Result<(), ProveError>,
    ) -> Result<(), ProveError> {
        static IDLE: Mutex<Vec<Vec<Scalar>>> = Mutex::new(Vec::new());
        let idle = IDLE.lock().unwrap().pop();
        let mut buffer = idle.unwrap_or_else(|| vec![Scalar::ZERO; STAGING_SCALARS]);
        let result = work(&mut buffer);
        IDLE.lock().unwrap().push(buffer);
        result
    }

    fn upload(&self, _: Address, bytes: &[u8]) -> CardResult {
        std::hint::black_box(bytes);
        Ok(())
    }

    fn download(&self, _: Address, _: &mut [u8]) -> CardResult {
        Ok(())
    }

    fn zero(&self, _: Address, _: usize) -> CardResult {
        Ok(())
    }

    fn decode(&self, _: Group, _: Address, _: usize, _: Address) -> CardResult {
        Ok(())
    }

    fn sum_rows(&self, _: Group, _: Address, _: usize, _: usize) -> CardResult {
        Ok(())
    }

    fn gather(&self, _: Address, _: Address, _: Selection) -> CardResult {
        Ok(())
    }

    fn multiply(&self, _: Address, _: Address, _: Address, _: usize) -> CardResult {
        Ok(())
    }

    fn subtract_and_scale(&self, _: Address, _: Address, _: Scalar, _: usize) -> CardResult {
        Ok(())
    }

    fn fft(&self, _: Address, log_size: u32, _: Fft) -> CardResult {
        self.work(1 << log_size, 0);
        Ok(())
    }

    fn msm_g1(&self, _: Address, _: Address, count: usize) -> CardResult<blst_p1> {
        self.work(count, 1);
        Ok(*G1Projective::generator().as_ref())
    }

    fn msm_g2(&self, _: Address, _: Address, count: usize) -> CardResult<blst_p2> {
        self.work(count, 2);
        Ok(*G2Projective::generator().as_ref())
    }
}
