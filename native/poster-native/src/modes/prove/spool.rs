//! Reads a job's vanilla proofs from its spool file.

use std::fs::File;
use std::os::unix::fs::FileExt;

use frames::{Expected, challenges, parse_vanilla};

use super::queue::Job;
use crate::job_error::{Code, JobError};

/// Reads and parses the vanilla proofs. Mode `check` verified their Merkle paths before it spooled them.
pub fn read_vanilla(job: &Job) -> Result<Vec<Vec<u8>>, JobError> {
    let layout = job.proof_type.layout();
    let file = File::open(&job.spool)
        .map_err(|error| JobError::spool(&format!("opening {}", job.spool.display()), &error))?;
    let mut proofs = Vec::with_capacity(job.sectors.len());
    for (sector, slot) in job.sectors.iter().zip(&job.slots) {
        let offset = slot
            .checked_mul(layout.vanilla_len() as u64)
            .ok_or_else(|| JobError::new(Code::BadRequest, format!("slot {slot} is too large")))?;
        let mut bytes = vec![0; layout.vanilla_len()];
        file.read_exact_at(&mut bytes, offset)
            .map_err(|error| JobError::spool(&format!("reading slot {slot}"), &error))?;
        let challenges = challenges(job.proof_type, &job.randomness, sector.number);
        let expected = Expected {
            layout,
            sector: *sector,
            challenges: &challenges,
        };
        parse_vanilla(&expected, &bytes).map_err(|error| {
            let reason = format!("slot {slot}, sector {}: {error}", sector.number);
            JobError::new(Code::BadVanilla, reason)
        })?;
        proofs.push(bytes);
    }
    Ok(proofs)
}
