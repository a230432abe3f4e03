//! Runs a GPU proof whose vectors are on the host, with CPU code in place of the kernels.

use std::cell::RefCell;
use std::path::Path;

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use ec_gpu_gen::fft_cpu::serial_fft;
use post_prover::*;

use super::Sample;

/// No other proof wants the GPU.
pub struct Alone;

impl Turns for Alone {
    fn must_give_way(&self) -> bool {
        false
    }

    fn wait_for_turn(&self) {}

    fn end_turn(&self) {}
}

struct EachStep<'a>(RefCell<&'a mut dyn FnMut()>);

impl Turns for EachStep<'_> {
    fn must_give_way(&self) -> bool {
        false
    }

    fn wait_for_turn(&self) {
        self.0.borrow_mut()();
    }

    fn end_turn(&self) {}
}

/// A G1 chunk holds three sector blocks.
pub fn gpu_options(sample: &Sample) -> Options {
    Options {
        chunk_bytes: 3 * 96 * sample.circuit.block_aux(),
        ..Options::for_gpu(Memory::Streaming)
    }
}

#[derive(Default)]
pub struct Reference {
    merges: bool,
    terms: usize,
    /// Takes each sum in G2 off the curve.
    is_faulty: bool,
}

impl Reference {
    fn read(&mut self, scalars: &[Exponent]) -> Vec<Signed> {
        self.terms += scalars.len();
        scalars
            .iter()
            .map(|bytes| (&Scalar::from_bytes_le(bytes).unwrap()).into())
            .collect()
    }
}

impl Kernels for Reference {
    fn wants_merged_terms(&self) -> bool {
        self.merges
    }

    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), String> {
        fft.run(values, |values, root| {
            serial_fft(values, &root, values.len().ilog2());
            Ok(())
        })
    }

    fn msm_g1(&mut self, points: &[G1Affine], scalars: Vec<Exponent>) -> Result<blst_p1, String> {
        let points = points.iter().map(|point| G1::from(*point.as_ref()));
        Ok(msm_g1(points.collect(), &self.read(&scalars)))
    }

    fn msm_g2(&mut self, points: &[G2Affine], scalars: Vec<Exponent>) -> Result<blst_p2, String> {
        let points = points.iter().map(|point| G2::from(*point.as_ref()));
        let mut sum = msm_g2(points.collect(), &self.read(&scalars));
        sum.x.fp[0].l[0] ^= u64::from(self.is_faulty);
        Ok(sum)
    }
}

/// Returns the proof and the number of MSM terms.
pub fn prove_on_reference(
    sample: &Sample,
    path: &Path,
    merges: bool,
    padding: Padding,
    randomisers: &Randomisers,
) -> ([u8; PROOF_BYTES], usize) {
    prove_in_steps(sample, path, merges, padding, randomisers, &mut || {}).unwrap()
}

/// The same, with a call before each kernel.
pub fn prove_in_steps(
    sample: &Sample,
    path: &Path,
    merges: bool,
    padding: Padding,
    randomisers: &Randomisers,
    before_step: &mut dyn FnMut(),
) -> Result<([u8; PROOF_BYTES], usize), ProveError> {
    let mut kernels = Reference {
        merges,
        terms: 0,
        is_faulty: false,
    };
    let proof = prove_on(
        &mut kernels,
        sample,
        path,
        padding,
        randomisers,
        before_step,
    )?;
    assert_eq!(proof.fault, None);
    Ok((proof.bytes, kernels.terms))
}

/// Proves with kernels whose sums in G2 are wrong.
pub fn prove_on_faulty(
    sample: &Sample,
    path: &Path,
    randomisers: &Randomisers,
) -> Result<Proof, ProveError> {
    let mut kernels = Reference {
        merges: false,
        terms: 0,
        is_faulty: true,
    };
    prove_on(
        &mut kernels,
        sample,
        path,
        Padding::Merge,
        randomisers,
        &mut || {},
    )
}

fn prove_on(
    kernels: &mut Reference,
    sample: &Sample,
    path: &Path,
    padding: Padding,
    randomisers: &Randomisers,
    before_step: &mut dyn FnMut(),
) -> Result<Proof, ProveError> {
    let prover = Prover::open(path, sample.circuit, gpu_options(sample)).unwrap();
    let gpu = Gpu {
        kernels,
        card: None,
        turns: &EachStep(RefCell::new(before_step)),
    };
    sample.with_blocks(|blocks| prover.prove_on(gpu, blocks, padding, randomisers, &|_| {}))
}
