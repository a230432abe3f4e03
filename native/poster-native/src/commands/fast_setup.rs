//! `params generate-test --fast`: test parameters of any size from the `test-setup` crate.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;
use std::time::Instant;

use frames::ProofType;
use post_prover::Circuit;
use proofs_core::parameter_stem;
use serde_json::json;
use test_setup::{Setup, file_bytes, memory_bytes};

use super::params_output::{print_event, write_file};
use super::print;
use crate::error::Failure;

/// The options of the fast setup.
pub struct FastSetup {
    pub seed: u64,
    pub threads: usize,
    /// Writes the verifying key alone.
    pub vk_only: bool,
    /// Replaces the partition size, for benchmarks. The files get a name that nodes ignore.
    pub sectors: Option<usize>,
}

impl FastSetup {
    /// Writes the files that are missing. The caller holds the folder's lock.
    pub fn generate(&self, folder: &Path, proof_type: ProofType) -> Result<(), Failure> {
        let start = Instant::now();
        let mut circuit = Circuit::of(proof_type);
        circuit.blocks = self.sectors.unwrap_or(circuit.blocks);
        let stem = match self.sectors {
            Some(sectors) => format!("window-{}-{sectors}-sectors", proof_type.size.name()),
            None => {
                parameter_stem(proof_type).map_err(|error| Failure::library(error.to_string()))?
            }
        };
        let name = format!("{stem}.{}", if self.vk_only { "vk" } else { "params" });
        let key_path = folder.join(format!("{stem}.vk"));
        let parameters = key_path.with_extension("params");
        let needs_parameters = !self.vk_only && !parameters.exists();
        if needs_parameters {
            // A killed run leaves its temporary file, which would count against the free space.
            let _ = fs::remove_file(parameters.with_extension("tmp"));
            check_resources(
                &circuit,
                self.threads,
                free_disk(folder),
                available_memory(),
            )?;
        }
        let setup = Setup::new(circuit, self.seed);
        let key = setup
            .verifying_key()
            .map_err(|error| Failure::io(error.to_string()))?;
        check_existing(&key_path, &key, key.len() as u64)?;
        check_existing(&parameters, &key, file_bytes(&circuit))?;
        if !needs_parameters && key_path.exists() {
            print_event("exists", &name, proof_type, None);
            return Ok(());
        }
        print_event("start", &name, proof_type, None);
        if needs_parameters {
            let total = circuit.blocks;
            let progress = |done: usize| {
                if done * 100 / total > (done - 1) * 100 / total {
                    let ms = start.elapsed().as_millis() as u64;
                    print(
                        &json!({"event": "progress", "file": name, "done": done, "total": total, "ms": ms}),
                    );
                }
            };
            write_file(&parameters, |writer| {
                reserve(writer.get_ref(), file_bytes(&circuit))?;
                setup.write_parameters(writer.get_ref(), &progress)
            })?;
        }
        write_file(&key_path, |writer| writer.write_all(&key))?;
        print_event("done", &name, proof_type, Some(start));
        Ok(())
    }
}

/// Refuses an existing file that has the wrong length or another key. Nodes may depend on that key, so it is never replaced.
fn check_existing(path: &Path, key: &[u8], length: u64) -> Result<(), Failure> {
    let mut head = Vec::new();
    let found = File::open(path).and_then(|file| {
        (&file).take(key.len() as u64).read_to_end(&mut head)?;
        Ok(file.metadata()?.len())
    });
    let problem = match found {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(Failure::io(format!("{}: {error}", path.display()))),
        Ok(found) if found != length => format!("has {found} bytes instead of {length}"),
        Ok(_) if head != key => "was generated with another seed or without --fast".to_string(),
        Ok(_) => return Ok(()),
    };
    Err(Failure {
        code: "bad-params",
        reason: format!("{} {problem}", path.display()),
        advice: "remove the file or choose another --dir",
    })
}

/// An amount that the operating system does not report is not checked.
fn check_resources(
    circuit: &Circuit,
    threads: usize,
    disk: Option<u64>,
    memory: Option<u64>,
) -> Result<(), Failure> {
    for (code, resource, needed, available) in [
        ("no-space", "disk space", file_bytes(circuit), disk),
        (
            "no-memory",
            "memory",
            memory_bytes(circuit, threads),
            memory,
        ),
    ] {
        if let Some(available) = available
            && available < needed
        {
            let [needed, available] = [needed, available].map(|bytes| bytes as f64 / 1e9);
            return Err(Failure {
                code,
                reason: format!(
                    "the setup needs {needed:.2} GB of {resource}, but only {available:.2} GB is available"
                ),
                advice: "free the missing amount, choose a smaller --size, or use --vk-only",
            });
        }
    }
    Ok(())
}

fn free_disk(folder: &Path) -> Option<u64> {
    let stats = rustix::fs::statvfs(folder).ok()?;
    Some(stats.f_bavail.saturating_mul(stats.f_frsize))
}

fn available_memory() -> Option<u64> {
    let info = fs::read_to_string("/proc/meminfo").ok()?;
    let line = info
        .lines()
        .find(|line| line.starts_with("MemAvailable:"))?;
    Some(line.split_whitespace().nth(1)?.parse::<u64>().ok()? * 1024)
}

/// Allocates the file's space, so that other writers cannot use it up during a long run. Not every file system supports this.
fn reserve(file: &File, bytes: u64) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};
    use rustix::io::{Errno, retry_on_intr};
    match retry_on_intr(|| fallocate(file, FallocateFlags::empty(), 0, bytes)) {
        Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => Ok(()),
        result => Ok(result?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_32_gib_setup_needs_61_gb_of_disk_and_5_gb_of_memory() {
        let circuit = Circuit::of(ProofType::from_number(13).unwrap());
        let check = |disk: u64, memory: u64| {
            let [disk, memory] = [disk, memory].map(|gb| Some(gb * 1_000_000_000));
            check_resources(&circuit, 2, disk, memory).map_err(|failure| failure.code)
        };
        assert_eq!(check(61, 5), Ok(()));
        assert_eq!(check(60, 5), Err("no-space"));
        assert_eq!(check(61, 4), Err("no-memory"));
        assert!(check_resources(&circuit, 2, None, None).is_ok());
    }
}
