//! Engine selection, and the own engine on the CPU.
//!
//! `auto` uses the own engine for a proof type after `self-test` has matched bellperson's proof bit for bit. A record
//! file stores that result for this machine, version and arithmetic. A later failure removes the record.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::path::{Path, PathBuf};

use frames::{challenges, parse_vanilla, Expected, PostKind, ProofType, Randomness, Sector};
use post_prover::{
    Arithmetic, Block, Circuit, Options, Phase, ProveError, Prover, Randomisers, PROOF_BYTES,
};
use proofs_core::{parameter_stem, Gpu};
use serde_json::{json, Map, Value};

use crate::job_error::{Code, JobError};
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

/// The statement, and the vanilla proofs that have passed the strict parser.
pub struct Partition<'a> {
    /// Winning or window, and the size.
    pub proof_type: ProofType,
    /// The challenge randomness.
    pub randomness: &'a Randomness,
    /// Ascending.
    pub sectors: &'a [Sector],
    /// One per sector.
    pub vanilla: &'a [Vec<u8>],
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
    provers: BTreeMap<u64, (Prover, PathBuf)>,
    disabled: BTreeSet<u64>,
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
            disabled: BTreeSet::new(),
        }
    }

    /// Whether the own engine should make the next proof of this type.
    pub fn is_chosen(&self, proof_type: ProofType) -> bool {
        let trusted = match self.engine {
            Engine::Stock => false,
            Engine::Own => true,
            Engine::Auto => self.is_recorded(proof_type),
        };
        trusted && !self.disabled.contains(&proof_type.number())
    }

    /// Opens the parameter file, unless a prover with the same options is already open.
    pub fn load(
        &mut self,
        proof_type: ProofType,
        keys: &KeyFolder,
        resident: bool,
    ) -> Result<(), JobError> {
        let options = Options {
            resident,
            multiples_bytes: self.multiples,
            ..Options::default()
        };
        let open = self.provers.get(&proof_type.number());
        if open.is_some_and(|(prover, _)| prover.options() == options) {
            return Ok(());
        }
        let path = keys.parameters_path(proof_type)?;
        let prover = Prover::open(&path, Circuit::of(proof_type), options)
            .map_err(|error| with_path(error, &path))?;
        self.provers.insert(proof_type.number(), (prover, path));
        Ok(())
    }

    /// Makes a proof. Call [`Self::load`] first. The callbacks are those of [`Prover::prove`].
    pub fn prove(
        &self,
        partition: &Partition<'_>,
        randomisers: &Randomisers,
        on_phase: &mut dyn FnMut(Phase),
        on_progress: &(dyn Fn(usize) + Sync),
    ) -> Result<[u8; PROOF_BYTES], JobError> {
        let (prover, path) = &self.provers[&partition.proof_type.number()];
        let prove = || {
            with_blocks(partition, &Circuit::of(partition.proof_type), |blocks| {
                prover
                    .prove(blocks, randomisers, on_phase, on_progress)
                    .map_err(|error| with_path(error, path))
            })
        };
        catch_unwind(AssertUnwindSafe(prove))
            .unwrap_or_else(|_| Err(JobError::new(Code::Panic, "the prover panicked")))
    }

    /// Frees resident points. The next proof reopens the parameters.
    pub fn release(&mut self) {
        self.provers.clear();
    }

    /// Whether any prover is open.
    #[cfg(test)]
    pub fn is_loaded(&self) -> bool {
        !self.provers.is_empty()
    }

    /// Disables the own engine for this type in this process, and removes its self-test record.
    pub fn disable(&mut self, proof_type: ProofType) -> Result<(), String> {
        self.disabled.insert(proof_type.number());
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

    /// Records that the self-test of a proof type was passed.
    pub fn record(&self, proof_type: ProofType) -> Result<(), String> {
        let path = self
            .record_file(proof_type)
            .ok_or("no folder for the record")?;
        self.make_folder()?;
        fs::write(&path, self.conditions().to_string())
            .map_err(|error| format!("{}: {error}", path.display()))
    }

    fn make_folder(&self) -> Result<(), String> {
        let Some(folder) = &self.folder else {
            return Ok(());
        };
        fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))
    }

    fn is_recorded(&self, proof_type: ProofType) -> bool {
        self.record_file(proof_type)
            .and_then(|path| fs::read_to_string(path).ok())
            .and_then(|text| serde_json::from_str::<Map<String, Value>>(&text).ok())
            .is_some_and(|mut record| {
                // Release 0.1 also recorded the layout of its multiples.
                record.remove("rounds");
                Value::Object(record) == self.conditions()
            })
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
fn with_path(error: ProveError, path: &Path) -> ProveError {
    match error {
        ProveError::Parameters(reason) => {
            ProveError::Parameters(format!("{}: {reason}", path.display()))
        }
        other => other,
    }
}

/// Parses the vanilla proofs into the blocks of a circuit.
pub fn with_blocks<T>(
    partition: &Partition<'_>,
    circuit: &Circuit,
    f: impl FnOnce(&[Block<'_>]) -> Result<T, ProveError>,
) -> Result<T, JobError> {
    let mut parsed = Vec::with_capacity(partition.sectors.len());
    for (sector, bytes) in partition.sectors.iter().zip(partition.vanilla) {
        let challenges = challenges(partition.proof_type, partition.randomness, sector.number);
        let expected = Expected {
            layout: partition.proof_type.layout(),
            sector: *sector,
            challenges: &challenges,
        };
        let vanilla = parse_vanilla(&expected, bytes)
            .map_err(|error| JobError::new(Code::BadVanilla, error.to_string()))?;
        parsed.push((sector, vanilla));
    }
    let blocks: Vec<Block<'_>> = parsed
        .iter()
        .flat_map(|(sector, vanilla)| {
            vanilla
                .inclusions
                .chunks(circuit.challenges)
                .map(|inclusions| Block {
                    comm_r: &sector.comm_r,
                    comm_c: vanilla.comm_c,
                    comm_r_last: vanilla.comm_r_last,
                    inclusions,
                })
        })
        .collect();
    debug_assert!(partition.proof_type.kind == PostKind::Window || parsed.len() == 1);
    Ok(f(&blocks)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gpu(id: &str) -> Gpu {
        Gpu {
            name: "a model".to_string(),
            id: id.to_string(),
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
        engine(&["a"]).record(window).unwrap();
        assert!(engine(&["a"]).is_chosen(window));
        assert!(!engine(&["a"]).is_chosen(winning));
        // Not valid for another GPU of the same model, for both together, or for the CPU.
        for others in [&["b"][..], &["a", "b"], &["b", "a"], &[]] {
            assert!(!engine(others).is_chosen(window), "{others:?}");
        }
        // Disabling one GPU does not affect the other.
        engine(&["b"]).record(window).unwrap();
        engine(&["a"]).disable(window).unwrap();
        assert!(!engine(&["a"]).is_chosen(window));
        assert!(engine(&["b"]).is_chosen(window));
    }
}
