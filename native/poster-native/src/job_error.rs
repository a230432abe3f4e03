//! Errors that fail one job. The process keeps running.

use std::io;

use post_prover::ProveError;
use proofs_core::CoreError;

/// The codes of `failed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// A field is missing or out of range.
    BadRequest,
    /// The proof type is not supported.
    UnsupportedProofType,
    /// Not a masked field element.
    BadRandomness,
    /// Not a list of sectors of one partition.
    BadSectorList,
    /// The job number is already in use.
    DuplicateJob,
    /// No job has this number.
    UnknownJob,
    /// Too many jobs are queued.
    QueueFull,
    /// The spool file cannot be used.
    Spool,
    /// A spool slot does not hold its sector's vanilla proof.
    BadVanilla,
    /// No parameter file.
    NoParams,
    /// No verifying key.
    NoKey,
    /// A key that is not the published one.
    KeyRefused,
    /// A parameter file or key that does not parse.
    BadParams,
    /// The prover returned an error.
    ProofFailed,
    /// The prover panicked.
    Panic,
    /// A GPU is required but none was found.
    NoGpu,
    /// A GPU is required but a kernel failed.
    GpuFallback,
}

impl Code {
    /// The code's text.
    pub fn text(self) -> &'static str {
        match self {
            Self::BadRequest => "bad-request",
            Self::UnsupportedProofType => "unsupported-proof-type",
            Self::BadRandomness => "bad-randomness",
            Self::BadSectorList => "bad-sector-list",
            Self::DuplicateJob => "duplicate-job",
            Self::UnknownJob => "unknown-job",
            Self::QueueFull => "queue-full",
            Self::Spool => "spool",
            Self::BadVanilla => "bad-vanilla",
            Self::NoParams => "no-params",
            Self::NoKey => "no-key",
            Self::KeyRefused => "key-refused",
            Self::BadParams => "bad-params",
            Self::ProofFailed => "proof-failed",
            Self::Panic => "panic",
            Self::NoGpu => "no-gpu",
            Self::GpuFallback => "gpu-fallback",
        }
    }

    /// What to do about it.
    pub fn advice(self) -> &'static str {
        match self {
            Self::BadRequest | Self::DuplicateJob | Self::UnknownJob => {
                "this is a bug in the program that sent the request"
            }
            Self::UnsupportedProofType => {
                "supported types are 0 to 4 (WinningPoSt) and 10 to 14 (WindowPoSt V1_1)"
            }
            Self::BadRandomness => {
                "send 64 hexadecimal characters with the two top bits of byte 31 cleared"
            }
            Self::BadSectorList => {
                "send strictly ascending sectors of one partition with their comm_r"
            }
            Self::QueueFull => "wait for an answer, then ask again",
            Self::Spool => {
                "check the spool folder's free space and permissions, and that no other process uses the file"
            }
            Self::BadVanilla => "drop the spool file and gather this partition again",
            Self::NoParams | Self::NoKey => {
                "fetch the published parameter files into the folder, or generate test parameters"
            }
            Self::KeyRefused => {
                "fetch the published file again; test keys need --test-params and a folder of their own"
            }
            Self::BadParams => {
                "check that the disk is readable and run `poster-node params verify`; fetch or generate a damaged file again"
            }
            Self::ProofFailed => {
                "see the reason; check free memory and run `poster-node params verify`"
            }
            Self::Panic => "the worker is still usable; report this if it happens again",
            Self::NoGpu | Self::GpuFallback => {
                "check the driver (nvidia-smi or clinfo, kernel log) and other users of the GPU; the worker retries the GPU when it restarts"
            }
        }
    }
}

/// One job's failure.
#[derive(Debug)]
pub struct JobError {
    /// Which of the documented causes.
    pub code: Code,
    /// What happened.
    pub reason: String,
}

impl JobError {
    /// An error with its reason.
    pub fn new(code: Code, reason: impl Into<String>) -> Self {
        Self {
            code,
            reason: reason.into(),
        }
    }

    /// A failure of the spool file.
    pub fn spool(doing: &str, error: &io::Error) -> Self {
        Self::new(Code::Spool, format!("{doing}: {error}"))
    }
}

impl From<CoreError> for JobError {
    fn from(error: CoreError) -> Self {
        let code = match error {
            CoreError::Library(_) => Code::ProofFailed,
            CoreError::Panic(_) => Code::Panic,
        };
        Self::new(code, error.to_string())
    }
}

impl From<ProveError> for JobError {
    fn from(error: ProveError) -> Self {
        let code = match error {
            ProveError::Parameters(_) => Code::BadParams,
            ProveError::Device(_) => Code::GpuFallback,
            _ => Code::ProofFailed,
        };
        Self::new(code, error.to_string())
    }
}
