//! Engine selection, and the own engine's open provers.
//!
//! `auto` uses the own engine for a proof type after `self-test` has matched bellperson's proof bit for bit. A record
//! file stores that result for this machine, version and arithmetic. A later failure removes the record.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use frames::ProofType;
use post_prover::{Arithmetic, Circuit, Options, Prover};
use proofs_core::{guarded, parameter_stem, Gpu};
use serde_json::{json, Map, Value};

use crate::job_error::{Code, JobError};
use crate::kernel_engine::KernelSet;
use crate::key_folder::KeyFolder;

/// Which prover makes the proofs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    /// rust-fil-proofs with bellperson.
    Stock,
    /// Our prover, with the stock engine as fallback.
    Own,
    /// `Own` after a passed self-test, otherwise `Stock`.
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

/// The open provers of one process and their self-test records.
pub struct OwnEngine {
    engine: Engine,
    /// Folder of the self-test records.
    folder: Option<PathBuf>,
    /// Memory for multiples of one circuit's points, in bytes.
    multiples: u64,
    /// Each set of GPUs has its own self-test record.
    gpus: Vec<Gpu>,
    provers: BTreeMap<u64, Arc<OpenProver>>,
    /// Each with the kernels of the self-test record that was removed.
    disabled: BTreeMap<u64, Option<KernelSet>>,
}

impl OwnEngine {
    /// Nothing is loaded yet.
    pub fn new(engine: Engine, folder: Option<PathBuf>, multiples: u64, gpus: &[Gpu]) -> Self {
        Self {
            engine,
            folder,
            multiples,
            gpus: gpus.to_vec(),
            provers: BTreeMap::new(),
            disabled: BTreeMap::new(),
        }
    }

    /// Whether the own engine should make the next proof of this type.
    pub fn is_chosen(&self, proof_type: ProofType) -> bool {
        let trusted = match self.engine {
            Engine::Stock => false,
            Engine::Own => true,
            Engine::Auto => self.recorded(proof_type).is_some(),
        };
        trusted && !self.disabled.contains_key(&proof_type.number())
    }

    /// The kernels that were fastest in the self-test, or else bellperson's.
    pub fn kernels(&self, proof_type: ProofType) -> KernelSet {
        let available = KernelSet::available(&self.gpus);
        self.recorded(proof_type)
            .filter(|set| available.contains(set))
            .unwrap_or_default()
    }

    /// Opens the parameter file, unless a prover with the same options is already open.
    pub fn load(
        &mut self,
        proof_type: ProofType,
        keys: &KeyFolder,
        resident: bool,
    ) -> Result<Arc<OpenProver>, JobError> {
        let mut options = Options {
            resident,
            ..Options::default()
        };
        if self.gpus.is_empty() {
            options.multiples_bytes = self.multiples;
        } else {
            options.arithmetic = Arithmetic::Plain;
        }
        let open = self.provers.get(&proof_type.number());
        if let Some(open) = open.filter(|open| open.prover.options() == options) {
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

    /// Closes a parameter file that has changed. Undoes [`Self::disable`], because the old file may have been the cause.
    pub fn reset(&mut self, proof_type: ProofType) {
        self.provers.remove(&proof_type.number());
        if let Some(Some(kernels)) = self.disabled.remove(&proof_type.number()) {
            if let Err(error) = self.record(proof_type, kernels) {
                log::warn!("cannot restore the self-test record: {error}");
            }
        }
    }

    /// Whether any prover is open.
    #[cfg(test)]
    pub fn is_loaded(&self) -> bool {
        !self.provers.is_empty()
    }

    /// Disables the own engine for this type in this process, and removes its self-test record.
    pub fn disable(&mut self, proof_type: ProofType) -> Result<(), String> {
        self.disabled
            .insert(proof_type.number(), self.recorded(proof_type));
        self.provers.remove(&proof_type.number());
        let Some(path) = self.record_file(proof_type) else {
            return Ok(());
        };
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(format!("{}: {error}", path.display()))
            }
            _ => Ok(()),
        }
    }

    /// Records that the self-test of a proof type was passed, and which kernels were fastest.
    pub fn record(&self, proof_type: ProofType, kernels: KernelSet) -> Result<(), String> {
        let path = self
            .record_file(proof_type)
            .ok_or("no folder for the record")?;
        self.make_folder()?;
        let mut record = self.conditions();
        if kernels != KernelSet::default() {
            record["kernels"] = json!(kernels);
        }
        fs::write(&path, record.to_string()).map_err(|error| format!("{}: {error}", path.display()))
    }

    fn make_folder(&self) -> Result<(), String> {
        let Some(folder) = &self.folder else {
            return Ok(());
        };
        fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))
    }

    /// The kernels of a valid record.
    fn recorded(&self, proof_type: ProofType) -> Option<KernelSet> {
        let text = fs::read_to_string(self.record_file(proof_type)?).ok()?;
        let mut record: Map<String, Value> = serde_json::from_str(&text).ok()?;
        // Release 0.1 also recorded the layout of its multiples.
        record.remove("rounds");
        let kernels = record
            .remove("kernels")
            .and_then(|name| serde_json::from_value(name).ok());
        (Value::Object(record) == self.conditions()).then(|| kernels.unwrap_or_default())
    }

    fn record_file(&self, proof_type: ProofType) -> Option<PathBuf> {
        let extension = match self.gpus.as_slice() {
            [] => "json".to_string(),
            [gpu] => format!("gpu-{}.json", gpu.id),
            [first, others @ ..] => format!("gpu-{}+{}.json", first.id, others.len()),
        };
        let stem = parameter_stem(proof_type).ok()?;
        Some(self.folder.as_ref()?.join(format!("{stem}.{extension}")))
    }

    fn conditions(&self) -> Value {
        let mut conditions = conditions();
        if !self.gpus.is_empty() {
            let gpus = self.gpus.iter().map(|gpu| json!([gpu.name, gpu.id]));
            conditions["gpus"] = gpus.collect();
        }
        conditions
    }
}

/// The conditions under which a self-test record is valid.
fn conditions() -> Value {
    let processor = fs::read_to_string("/proc/cpuinfo")
        .ok()
        .and_then(|text| {
            text.lines()
                .find(|line| line.starts_with("model name"))
                .map(str::to_string)
        })
        .unwrap_or_default();
    let machine = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "arithmetic": format!("{:?}", Arithmetic::detect()).to_lowercase(),
        "processor": processor,
        "machine": machine.trim(),
    })
}

/// Adds the file's name to an error about parameters.
fn with_path(mut error: JobError, path: &Path) -> JobError {
    if error.code == Code::BadParams {
        error.reason = format!("{}: {}", path.display(), error.reason);
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gpu(id: &str) -> Gpu {
        Gpu {
            name: "a model".to_string(),
            id: id.to_string(),
            ..Gpu::default()
        }
    }

    #[test]
    fn a_record_holds_for_the_device_it_was_made_on() {
        let folder = tempfile::tempdir().unwrap();
        let [window, winning] = [10, 0].map(|number| ProofType::from_number(number).unwrap());
        let engine = |gpus: &[&str]| {
            let gpus: Vec<Gpu> = gpus.iter().map(|id| gpu(id)).collect();
            OwnEngine::new(Engine::Auto, Some(folder.path().to_path_buf()), 0, &gpus)
        };
        engine(&["a"]).record(window, KernelSet::default()).unwrap();
        assert!(engine(&["a"]).is_chosen(window));
        assert!(!engine(&["a"]).is_chosen(winning));
        // Not valid for another GPU of the same model, for both together, or for the CPU.
        for others in [&["b"][..], &["a", "b"], &["b", "a"], &[]] {
            assert!(!engine(others).is_chosen(window), "{others:?}");
        }
        // Disabling one GPU does not affect the other.
        engine(&["b"]).record(window, KernelSet::default()).unwrap();
        engine(&["a"]).disable(window).unwrap();
        assert!(!engine(&["a"]).is_chosen(window));
        assert!(engine(&["b"]).is_chosen(window));
        // New parameters undo the disabling.
        let mut disabled = engine(&["b"]);
        disabled.disable(window).unwrap();
        disabled.reset(window);
        assert!(disabled.is_chosen(window));
    }
}
