//! Runs the own engine on one job, with the job's progress reports and pauses. The caller verifies the proof.

use post_prover::{Assignment, Circuit, Phase, Proof, Randomisers};

use super::queue::Job;
use crate::gpu_lock::GpuLock;
use crate::job_error::JobError;
use crate::kernel_engine::KernelSet;
use crate::own_engine::OpenProver;
use crate::partition::{Partition, with_blocks};

pub fn on_cpu(open: &OpenProver, job: &Job, vanilla: &[Vec<u8>]) -> Result<Proof, JobError> {
    job.phases.start("circuit");
    let on_phase = &mut |phase| match phase {
        Phase::Synthesis => job.phases.start("synthesis"),
        Phase::Fft => job.phases.start("prove"),
        Phase::Msm => {}
    };
    let on_progress = &|permille| {
        job.phases.pause().wait();
        job.phases.progress(permille);
    };
    let (circuit, randomisers) = (Circuit::of(job.proof_type), Randomisers::random());
    open.run(|prover| {
        with_blocks(&partition(job, vanilla), &circuit, |blocks| {
            prover.prove(blocks, job.padding, &randomisers, on_phase, on_progress)
        })
    })
}

pub fn on_gpu(
    open: &OpenProver,
    job: &Job,
    vanilla: &[Vec<u8>],
    assignment: Assignment,
    kernels: KernelSet,
) -> Result<Proof, JobError> {
    let gpu = GpuLock::new(job.background);
    let before_step = &mut |permille| {
        job.phases.pause().wait_for_gpu(&gpu);
        job.phases.progress(permille);
    };
    let circuit = Circuit::of(job.proof_type);
    open.run(|prover| {
        with_blocks(&partition(job, vanilla), &circuit, |blocks| {
            prover.prove_on(
                &mut *kernels.load(),
                assignment,
                blocks,
                job.padding,
                &Randomisers::random(),
                before_step,
                &|| job.phases.progress(0),
            )
        })
    })
}

pub fn partition<'a>(job: &'a Job, vanilla: &'a [Vec<u8>]) -> Partition<'a> {
    Partition {
        proof_type: job.proof_type,
        randomness: &job.randomness,
        sectors: &job.sectors,
        vanilla,
    }
}
