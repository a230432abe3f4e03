//! Proves our witness with bellperson's FFT and MSM kernels, which run on a GPU in the CUDA build.
//!
//! bellperson's prover (`groth16/prover/native.rs`) accepts no external witness, so this module calls the same public
//! functions. It skips the coset FFT of C and the MSM over b_g1, decodes only one query ahead, and can pause between
//! steps.

use std::fs::File;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::thread;

use anyhow::{ensure, Context};
use bellperson::domain::EvaluationDomain;
use bellperson::gpu::{LockedFftKernel, LockedMultiexpKernel};
use bellperson::groth16::{ParameterSource, Proof};
use bellperson::multiexp::{multiexp, DensityTracker};
use blstrs::{Bls12, G1Affine, G1Projective, G2Affine, G2Projective, Scalar};
use ec_gpu_gen::multiexp_cpu::{FullDensity, SourceBuilder};
use ec_gpu_gen::threadpool::Worker;
use ff::{Field, PrimeField};
use group::prime::PrimeCurveAffine;
use group::Curve;
use post_prover::{Assignment, Circuit, Density, Randomisers};
use rayon::prelude::*;

use crate::prove::{proof_bytes, PROOF_BYTES};
use crate::{guarded, CoreError, MappedParameters};

/// Little-endian scalars, as bellperson's MSMs take them.
type Numbers = Arc<Vec<[u8; 32]>>;

/// Lets a WinningPoSt take the device between the steps of a proof. A running kernel cannot be interrupted.
pub trait Preemption {
    /// Whether a pause is requested.
    fn is_wanted(&self) -> bool;
    /// Blocks until the pause ends.
    fn wait(&self);
}

/// Never pauses.
impl Preemption for () {
    fn is_wanted(&self) -> bool {
        false
    }

    fn wait(&self) {}
}

/// Proves witnesses of one circuit with bellperson's kernels.
pub struct KernelProver {
    parameters: Arc<MappedParameters>,
    a_density: Arc<DensityTracker>,
    b_density: Arc<DensityTracker>,
    b_input_density: Arc<DensityTracker>,
}

impl KernelProver {
    /// The parameters must be of that circuit.
    pub fn new(circuit: &Circuit, parameters: Arc<MappedParameters>) -> Self {
        let Density { a, b } = Density::of(circuit);
        let aux = |offsets: &[u32]| {
            let block = tracker(circuit.block_aux(), offsets);
            let mut all = DensityTracker::new();
            for _ in 0..circuit.blocks {
                all.extend(&block, false);
            }
            Arc::new(all)
        };
        Self {
            parameters,
            a_density: aux(&a),
            b_density: aux(&b),
            b_input_density: Arc::new(tracker(circuit.inputs(), &[0])),
        }
    }

    /// Runs the FFTs and MSMs. The assignment's values are overwritten, but its buffers can be reused.
    pub fn prove(
        &self,
        assignment: &mut Assignment<[u8; 32]>,
        randomisers: &Randomisers,
        preemption: &dyn Preemption,
    ) -> Result<[u8; PROOF_BYTES], CoreError> {
        guarded(|| {
            let mut turn = Turn::take(preemption)?;
            let aux = Arc::new(std::mem::take(&mut assignment.aux));
            let proof = self.prove_aux(assignment, &aux, randomisers, &mut turn);
            drop(turn);
            // On a CPU, bellperson may still hold a reference for a moment.
            assignment.aux = Arc::try_unwrap(aux).unwrap_or_else(|aux| aux.to_vec());
            proof
        })
    }

    #[allow(clippy::drop_non_drop)] // kernels hold something in builds for GPUs only
    fn prove_aux(
        &self,
        assignment: &mut Assignment<[u8; 32]>,
        aux: &Numbers,
        randomisers: &Randomisers,
        turn: &mut Turn<'_>,
    ) -> anyhow::Result<[u8; PROOF_BYTES]> {
        let source = &self.parameters.0;
        let Randomisers { s, t } = randomisers;
        let inputs: Numbers = Arc::new(assignment.inputs.iter().map(Scalar::to_repr).collect());
        let aux_len = aux.len();
        let (a_total, b_total) = (self.a_density.total_density, self.b_density.total_density);

        let aux = || Arc::clone(aux);
        let a_density = Arc::clone(&self.a_density);
        let b_density = Arc::clone(&self.b_density);
        let b_input_density = Arc::clone(&self.b_input_density);

        let size = assignment.rows[0].len();
        let (h_bases, h) = beside(
            || Ok(source.get_h(size)?),
            || quotient(&mut assignment.rows, turn),
        )?;
        // bellperson has one lock for all kernels, so this kernel must be dropped before the G2 kernel is created.
        let mut kernel = LockedMultiexpKernel::<G1Affine>::new(true);
        turn.give_way(&mut kernel, LockedMultiexpKernel::new(true))?;
        let (l_bases, h) = beside(
            || Ok(source.get_l(aux_len)?),
            || sum(h_bases, FullDensity, h, &mut kernel),
        )?;
        turn.give_way(&mut kernel, LockedMultiexpKernel::new(true))?;
        let (a_bases, l) = beside(
            || Ok(source.get_a(inputs.len(), a_total)?),
            || sum(l_bases, FullDensity, aux(), &mut kernel),
        )?;
        turn.give_way(&mut kernel, LockedMultiexpKernel::new(true))?;
        let (b2_bases, a) = beside(
            || Ok(source.get_b_g2(1, b_total)?),
            || {
                let of_inputs = sum(a_bases.0, FullDensity, Arc::clone(&inputs), &mut kernel)?;
                Ok(of_inputs + sum(a_bases.1, a_density, aux(), &mut kernel)?)
            },
        )?;
        drop(kernel);
        let mut kernel = LockedMultiexpKernel::<G2Affine>::new(true);
        turn.give_way(&mut kernel, LockedMultiexpKernel::new(true))?;
        let of_inputs = sum(
            b2_bases.0,
            b_input_density,
            Arc::clone(&inputs),
            &mut kernel,
        )?;
        let b2 = of_inputs + sum(b2_bases.1, b_density, aux(), &mut kernel)?;
        drop(kernel);

        let key = source.get_vk(inputs.len())?;
        let is_identity = key.delta_g1.is_identity() | key.delta_g2.is_identity();
        ensure!(
            !bool::from(is_identity),
            "the verifying key's delta is infinity"
        );
        let a: G1Projective = a + key.alpha_g1;
        let b2: G2Projective = b2 + key.beta_g2;
        // r = 0 makes the MSM over b_g1 unnecessary, and t re-randomizes the proof (see post-prover's `proof.rs`).
        let proof = Proof::<Bls12> {
            a: (a * t.invert().expect("t is not zero")).to_affine(),
            b: ((b2 + key.delta_g2 * s) * t).to_affine(),
            c: (h + l + a * s).to_affine(),
        };
        proof_bytes(&proof)
    }
}

/// A density bitmap of length `len` with the given offsets set.
fn tracker(len: usize, offsets: &[u32]) -> DensityTracker {
    let mut tracker = DensityTracker::new();
    for _ in 0..len {
        tracker.add_element();
    }
    for &offset in offsets {
        tracker.inc(offset as usize);
    }
    tracker
}

/// Coefficients of h = (A·B - C) / Z without the last, which is zero.
#[allow(clippy::drop_non_drop)] // as above
fn quotient(rows: &mut [Vec<Scalar>; 3], turn: &mut Turn<'_>) -> anyhow::Result<Numbers> {
    let worker = Worker::new();
    let new = || Some(LockedFftKernel::<Scalar>::new(true));
    let mut kernel = new();
    let [a, b, c] = rows.each_mut().map(std::mem::take);
    let mut a = EvaluationDomain::from_coeffs(a)?;
    let mut b = EvaluationDomain::from_coeffs(b)?;
    let mut c = EvaluationDomain::from_coeffs(c)?;
    EvaluationDomain::ifft_many(&mut [&mut a, &mut b, &mut c], &worker, &mut kernel)?;
    turn.give_way(&mut kernel, new())?;
    EvaluationDomain::coset_fft_many(&mut [&mut a, &mut b], &worker, &mut kernel)?;
    a.mul_assign(&worker, &b);
    turn.give_way(&mut kernel, new())?;
    a.icoset_fft(&worker, &mut kernel)?;
    drop(kernel);
    a.sub_assign(&worker, &c);
    a.divide_by_z_on_coset(&worker);
    let coefficients = a.as_ref();
    let numbers = coefficients[..coefficients.len() - 1]
        .par_iter()
        .map(Scalar::to_repr)
        .collect();
    *rows = [a, b, c].map(EvaluationDomain::into_coeffs);
    Ok(Arc::new(numbers))
}

/// Runs one MSM to completion. Starting the next one early would only use more memory.
fn sum<G, S, Q, D>(
    bases: S,
    density: D,
    scalars: Numbers,
    kernel: &mut LockedMultiexpKernel<G>,
) -> anyhow::Result<G::Curve>
where
    G: PrimeCurveAffine<Scalar = Scalar> + bellperson::gpu::GpuName,
    S: SourceBuilder<G>,
    for<'a> &'a Q: ec_gpu_gen::multiexp_cpu::QueryDensity,
    D: Send + Sync + 'static + Clone + AsRef<Q>,
{
    Ok(multiexp(&Worker::new(), bases, density, scalars, kernel).wait()?)
}

/// Decodes the points that are needed next while the device is busy.
fn beside<A: Send, B>(
    load: impl FnOnce() -> anyhow::Result<A> + Send,
    work: impl FnOnce() -> anyhow::Result<B>,
) -> anyhow::Result<(A, B)> {
    thread::scope(|scope| {
        let loading = scope.spawn(load);
        let done = work();
        let loaded = loading.join().unwrap_or_else(|panic| resume_unwind(panic));
        Ok((loaded?, done?))
    })
}

/// This proof's hold on the device.
struct Turn<'a> {
    preemption: &'a dyn Preemption,
    priority: Priority,
}

impl<'a> Turn<'a> {
    fn take(preemption: &'a dyn Preemption) -> anyhow::Result<Self> {
        Ok(Self {
            preemption,
            priority: Priority::take()?,
        })
    }

    /// Waits during a pause. Replacing the kernel with an unused one first releases bellperson's lock and the device
    /// memory.
    fn give_way<K>(&mut self, kernel: &mut K, unused: K) -> anyhow::Result<()> {
        if self.preemption.is_wanted() {
            *kernel = unused;
            self.priority = Priority(None);
            self.preemption.wait();
            self.priority = Priority::take()?;
        }
        Ok(())
    }
}

/// bellperson's priority lock, which makes sealing processes leave the GPU. Its type is private, so we lock the same
/// file. The lock is released when the process exits.
struct Priority(#[allow(dead_code)] Option<File>);

impl Priority {
    fn take() -> anyhow::Result<Self> {
        if !cfg!(feature = "cuda") {
            return Ok(Self(None));
        }
        let path = std::env::temp_dir().join("bellman.priority.lock");
        let file = File::create(&path).with_context(|| path.display().to_string())?;
        file.lock().with_context(|| path.display().to_string())?;
        Ok(Self(Some(file)))
    }
}
