//! Runs the own engine on one job, with the job's progress reports and pauses. The caller verifies the proof.

use post_prover::{Circuit, Phase, Proof, Randomisers};

use super::queue::Job;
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
    set: KernelSet,
) -> Result<Proof, JobError> {
    // The driver may have to compile the kernels. That belongs to the phase `params`, for which the node allows more time.
    let mut kernels = set.load()?;
    job.phases.start("circuit");
    let (circuit, randomisers) = (Circuit::of(job.proof_type), Randomisers::random());
    let (turns, on_progress) = (job.turns(), &|permille| job.phases.progress(permille));
    open.run(|prover| {
        with_blocks(&partition(job, vanilla), &circuit, |blocks| {
            job.phases.start("prove");
            let gpu = kernels.gpu(&turns);
            prover.prove_on(gpu, blocks, job.padding, &randomisers, on_progress)
        })
    })
}

fn partition<'a>(job: &'a Job, vanilla: &'a [Vec<u8>]) -> Partition<'a> {
    Partition {
        proof_type: job.proof_type,
        randomness: &job.randomness,
        sectors: &job.sectors,
        vanilla,
    }
}
