//! The engines, and the own engine's open provers. The node decides which engine makes each proof.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use frames::ProofType;
use post_prover::{Arithmetic, Circuit, Memory, Options, Prover};
use proofs_core::{Gpu, guarded};

use crate::arguments::Arguments;
use crate::error::Failure;
use crate::job_error::{Code, JobError};
use crate::key_folder::KeyFolder;

/// Which prover makes the proofs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    /// rust-fil-proofs with bellperson.
    Stock,
    /// Our prover, with the stock engine as fallback.
    Own,
    /// The same as `Own`.
    Auto,
}

impl Engine {
    /// The engine of that name.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Stock, Self::Own, Self::Auto]
            .into_iter()
            .find(|engine| engine.name() == name)
    }

    /// The name in `--engine` and `ready`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stock => "stock",
            Self::Own => "own",
            Self::Auto => "auto",
        }
    }
}

/// The value of `--arithmetic`. The default is the fastest that this CPU supports.
pub fn arithmetic(arguments: &Arguments) -> Result<Arithmetic, Failure> {
    let Some(name) = arguments.get("arithmetic").map_err(Failure::arguments)? else {
        return Ok(Arithmetic::detect());
    };
    let found = Arithmetic::testable().find(|arithmetic| arithmetic.name() == name);
    found.ok_or_else(|| {
        let names = Vec::from_iter(Arithmetic::available().map(Arithmetic::name));
        Failure {
            code: "arithmetic",
            reason: format!(
                "this CPU has no arithmetic {name:?}; it has {}",
                names.join(", ")
            ),
            advice: "set arithmetic = \"auto\" in [proofs] on this machine",
        }
    })
}

/// A prover with the path of its parameters.
pub struct OpenProver {
    prover: Prover,
    path: PathBuf,
}

impl OpenProver {
    /// Runs a proof. A panic becomes an error, and an error about parameters names the file.
    pub fn run<T>(
        &self,
        prove: impl FnOnce(&Prover) -> Result<T, JobError>,
    ) -> Result<T, JobError> {
        guarded(|| Ok(prove(&self.prover)))?.map_err(|error| with_path(error, &self.path))
    }
}

/// The open provers of one process.
pub struct OwnEngine {
    engine: Engine,
    /// `None` on a GPU.
    arithmetic: Option<Arithmetic>,
    provers: BTreeMap<u64, Arc<OpenProver>>,
}

impl OwnEngine {
    /// Nothing is loaded yet.
    pub fn new(engine: Engine, arithmetic: Arithmetic, gpus: &[Gpu]) -> Self {
        Self {
            engine,
            arithmetic: gpus.is_empty().then_some(arithmetic),
            provers: BTreeMap::new(),
        }
    }

    /// Whether the own engine makes the proofs whose request names no engine.
    pub fn is_default(&self) -> bool {
        self.engine != Engine::Stock
    }

    /// The arithmetic of proofs on the CPU. `None` if a GPU makes the proofs.
    pub fn arithmetic(&self) -> Option<Arithmetic> {
        self.arithmetic
    }

    /// Opens the parameter file, unless a prover with the same options is already open. `blst` is the fallback from a vector
    /// arithmetic.
    pub fn load(
        &mut self,
        proof_type: ProofType,
        keys: &KeyFolder,
        memory: Memory,
        blst: bool,
    ) -> Result<Arc<OpenProver>, JobError> {
        let options = match self.arithmetic {
            None => Options::for_gpu(memory),
            Some(arithmetic) => Options {
                arithmetic: if blst { Arithmetic::Plain } else { arithmetic },
                memory,
                ..Options::default()
            },
        };
        let open = self.provers.get(&proof_type.number());
        if let Some(open) = open
            && open.prover.options() == options
        {
            return Ok(Arc::clone(open));
        }
        let path = keys.parameters_path(proof_type)?;
        let prover = Prover::open(&path, Circuit::of(proof_type), options)
            .map_err(|error| with_path(error.into(), &path))?;
        let open = Arc::new(OpenProver { prover, path });
        self.provers.insert(proof_type.number(), Arc::clone(&open));
        Ok(open)
    }

    /// Frees resident points. The next proof reopens the parameters.
    pub fn release(&mut self) {
        self.provers.clear();
    }

    /// Closes a parameter file that has changed.
    pub fn reset(&mut self, proof_type: ProofType) {
        self.provers.remove(&proof_type.number());
    }

    /// Whether any prover is open.
    #[cfg(test)]
    pub fn is_loaded(&self) -> bool {
        !self.provers.is_empty()
    }
}

/// Adds the file's name to an error about parameters.
fn with_path(mut error: JobError, path: &Path) -> JobError {
    if error.code == Code::BadParams {
        error.reason = format!("{}: {}", path.display(), error.reason);
    }
    error
}
