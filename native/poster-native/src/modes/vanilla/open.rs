//! Generates one sector's vanilla proof from the files that match its comm_r, and checks it.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use frames::limits::{CANDIDATES_MAX, LOOK_PATIENCE, READ_PATIENCE};
use frames::{
    challenges, parse_vanilla, Expected, ProofType, Randomness, Sector, SectorSize, Word,
};
use proofs_core::{
    check_merkle, comm_r, discarded_rows, generate_vanilla, tree_files, VanillaRequest,
};

use super::failure::{OpenCode, OpenFailure};
use super::locate::{entries, looks_unmounted, Entry, KINDS, UNMOUNTED};
use super::reader::{for_each_root, Reader};
use super::storage::Storage;

/// The fields of an `open` request.
pub struct OpenJob {
    pub proof_type: ProofType,
    pub miner: u64,
    pub randomness: Randomness,
    /// Leaves to prove instead of those that the randomness selects.
    pub challenges: Option<Vec<u64>>,
    /// Ascending.
    pub sectors: Vec<Sector>,
}

/// Tries the indexed storage paths first, because failed lookups are slow on a busy file server.
pub fn open(
    job: &Arc<OpenJob>,
    sector: Sector,
    reader: &mut Reader,
) -> Result<Vec<u8>, OpenFailure> {
    let storage = Arc::clone(&reader.storage);
    let holders = storage.holders(job.miner, sector.number);
    open_in(&holders, job, sector, reader).or_else(|_| open_in(&storage.roots, job, sector, reader))
}

/// Tries each pair of replica and cache in these paths until one yields a valid proof.
fn open_in(
    roots: &[PathBuf],
    job: &Arc<OpenJob>,
    sector: Sector,
    reader: &mut Reader,
) -> Result<Vec<u8>, OpenFailure> {
    let mut worst = OpenFailure::new(OpenCode::Missing, "no replica or no cache in any folder");
    let found = locate(roots, job.miner, sector.number, reader, &mut worst);
    let in_folder = |name| found.iter().filter(move |(folder, _)| *folder == name);
    let mut tried = 0;
    for (sealed, cache) in KINDS {
        for (_, cache) in in_folder(cache) {
            if let Err(failure) = check_cache(cache, sector, job.proof_type.size, reader) {
                keep_worst(&mut worst, failure);
                continue;
            }
            if in_folder(sealed).next().is_none() {
                let detail = format!("{} has no replica in any folder", cache.display());
                keep_worst(&mut worst, OpenFailure::new(OpenCode::Missing, detail));
            }
            for (_, replica) in in_folder(sealed) {
                if tried == CANDIDATES_MAX {
                    return Err(worst);
                }
                tried += 1;
                match open_candidate(job, sector, cache, replica, reader) {
                    Ok(proof) => return Ok(proof),
                    Err(failure) => keep_worst(&mut worst, failure),
                }
            }
        }
    }
    Err(worst)
}

/// Finds the sector's files. An unresponsive path may have a good copy, so it outranks every other failure.
fn locate(
    roots: &[PathBuf],
    miner: u64,
    sector: u64,
    reader: &mut Reader,
    worst: &mut OpenFailure,
) -> Vec<Entry> {
    let mut found = Vec::new();
    let storage = Arc::clone(&reader.storage);
    for root in roots {
        let is_known = storage.is_hung(root);
        let Some(entries) = look_up(miner, sector, reader, root) else {
            keep_worst(worst, OpenFailure::timeout(root));
            if !is_known {
                probe_all_roots(miner, sector, &storage);
            }
            continue;
        };
        for entry in entries {
            match entry {
                Ok(entry) => found.push(entry),
                Err(failure) => keep_worst(worst, failure),
            }
        }
    }
    found
}

fn look_up(
    miner: u64,
    sector: u64,
    reader: &mut Reader,
    root: &Path,
) -> Option<Vec<Result<Entry, OpenFailure>>> {
    let (path, storage) = (root.to_path_buf(), Arc::clone(&reader.storage));
    reader.call(&[root], LOOK_PATIENCE, move || {
        let found = entries(&path, miner, sector);
        let is_indexed = || storage.is_indexed(&path, miner, sector);
        if found.is_empty() && is_indexed() && looks_unmounted(&path) {
            let detail = format!("{} {UNMOUNTED}", path.display());
            return vec![Err(OpenFailure::new(OpenCode::Unavailable, detail))];
        }
        found
    })
}

/// Paths on one server hang together. One thread probes them all in parallel, which costs a single timeout.
fn probe_all_roots(miner: u64, sector: u64, storage: &Arc<Storage>) {
    match storage.probe.try_lock() {
        Ok(_probe) => drop(for_each_root(storage, |reader, root| {
            look_up(miner, sector, reader, root)
        })),
        Err(_) => drop(storage.probe.lock()),
    }
}

fn keep_worst(worst: &mut OpenFailure, failure: OpenFailure) {
    if failure.code >= worst.code {
        *worst = failure;
    }
}

fn check_cache(
    cache: &Path,
    sector: Sector,
    size: SectorSize,
    reader: &mut Reader,
) -> Result<(), OpenFailure> {
    let folder = cache.to_path_buf();
    reader
        .call(&[cache], READ_PATIENCE, move || {
            validate_cache(&folder, &sector, size)
        })
        .unwrap_or_else(|| Err(OpenFailure::timeout(cache)))
}

/// Checks that the cache matches comm_r and that its tree files are complete.
fn validate_cache(cache: &Path, sector: &Sector, size: SectorSize) -> Result<(), OpenFailure> {
    let path = cache.join("p_aux");
    let [comm_c, comm_r_last] = read_p_aux(&path)?;
    if comm_r(&comm_c, &comm_r_last) != Some(sector.comm_r) {
        let detail = format!("{} belongs to another comm_r", path.display());
        return Err(OpenFailure::new(OpenCode::Mismatch, detail));
    }
    for (name, length) in tree_files(size, discarded_rows(cache, size)) {
        check_length(&cache.join(name), length)?;
    }
    Ok(())
}

/// p_aux: comm_c ‖ comm_r_last, 64 bytes.
fn read_p_aux(path: &Path) -> Result<[Word; 2], OpenFailure> {
    let failed = |error| OpenFailure::io(path, &error);
    let mut bytes = Vec::new();
    File::open(path)
        .map_err(failed)?
        .take(65)
        .read_to_end(&mut bytes)
        .map_err(failed)?;
    if bytes.len() < 64 {
        let detail = format!("{} has {} of 64 bytes", path.display(), bytes.len());
        return Err(OpenFailure::new(OpenCode::Short, detail));
    }
    let mut words = [[0; 32]; 2];
    words[0].copy_from_slice(&bytes[..32]);
    words[1].copy_from_slice(&bytes[32..64]);
    Ok(words)
}

fn check_length(path: &Path, expected: u64) -> Result<(), OpenFailure> {
    let metadata = fs::metadata(path).map_err(|error| OpenFailure::io(path, &error))?;
    if !metadata.is_file() {
        let detail = format!("{} is not a regular file", path.display());
        return Err(OpenFailure::new(OpenCode::Unreadable, detail));
    }
    if metadata.len() < expected {
        let detail = format!(
            "{} has {} of {expected} bytes",
            path.display(),
            metadata.len()
        );
        return Err(OpenFailure::new(OpenCode::Short, detail));
    }
    File::open(path)
        .map(drop)
        .map_err(|error| OpenFailure::io(path, &error))
}

fn open_candidate(
    job: &Arc<OpenJob>,
    sector: Sector,
    cache: &Path,
    replica: &Path,
    reader: &mut Reader,
) -> Result<Vec<u8>, OpenFailure> {
    let (job, folder, file) = (Arc::clone(job), cache.to_path_buf(), replica.to_path_buf());
    let storage = Arc::clone(&reader.storage);
    let read = move || {
        let derive = || challenges(job.proof_type, &job.randomness, sector.number);
        let proof = read_candidate(&VanillaRequest {
            proof_type: job.proof_type,
            sector,
            challenges: &job.challenges.clone().unwrap_or_else(derive),
            cache: &folder,
            replica: &file,
        })?;
        storage.record_read(&[&file, &folder], Instant::now());
        Ok(proof)
    };
    reader
        .call(&[replica, cache], READ_PATIENCE, read)
        .unwrap_or_else(|| Err(OpenFailure::timeout(replica)))
}

fn read_candidate(request: &VanillaRequest<'_>) -> Result<Vec<u8>, OpenFailure> {
    check_length(request.replica, request.proof_type.size.bytes())?;
    let damaged = |reason: &dyn Display| {
        OpenFailure::classify(OpenCode::Failed, &[request.replica, request.cache], reason)
    };
    let proof = generate_vanilla(request).or_else(|error| {
        // rust-fil-proofs calls `Path::exists`, which hides I/O errors. Rule out an outage first.
        check_length(request.replica, request.proof_type.size.bytes())?;
        validate_cache(request.cache, &request.sector, request.proof_type.size)?;
        Err(damaged(&error))
    })?;
    let expected = Expected {
        layout: request.proof_type.layout(),
        sector: request.sector,
        challenges: request.challenges,
    };
    let parsed = parse_vanilla(&expected, &proof).map_err(|error| damaged(&error))?;
    check_merkle(&parsed, &request.sector).map_err(|error| damaged(&error))?;
    Ok(proof)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use serde_json::Value;

    use super::super::scan::Scanner;
    use super::*;

    const RECORDED: &str = "../../test/vectors/native/storage";

    fn recorded_sector() -> Sector {
        let manifest = fs::read(Path::new(RECORDED).join("manifest.json")).unwrap();
        let manifest: Value = serde_json::from_slice(&manifest).unwrap();
        let line = &manifest["sectors"][0];
        Sector {
            number: line["number"].as_u64().unwrap(),
            comm_r: frames::from_hex(line["commR"].as_str().unwrap()).unwrap(),
        }
    }

    /// The outcomes for the recorded sector, for the same sector with a wrong comm_r, and for an absent sector.
    fn codes(storage: &Arc<Storage>) -> [&'static str; 3] {
        let job = Arc::new(OpenJob {
            proof_type: ProofType::from_number(10).unwrap(),
            miner: 1001,
            randomness: Randomness::from_hex(&"11".repeat(32)).unwrap(),
            challenges: None,
            sectors: Vec::new(),
        });
        let sector = recorded_sector();
        let other = Sector {
            comm_r: [0; 32],
            ..sector
        };
        let nowhere = Sector {
            number: 1 << 40,
            ..sector
        };
        let mut reader = Reader::new(storage);
        [sector, other, nowhere].map(|sector| {
            open(&job, sector, &mut reader).map_or_else(|e| e.code.text(), |_| "open")
        })
    }

    #[test]
    fn a_hung_path_makes_only_unproven_sectors_unavailable() {
        let storage = Storage::new(vec!["/hangs".into(), RECORDED.into()]);
        assert_eq!(codes(&storage), ["open", "mismatch", "missing"]);
        let call = Arc::new(());
        storage.mark_hung(&[Path::new("/hangs")], Arc::downgrade(&call));
        assert_eq!(codes(&storage), ["open", "unavailable", "unavailable"]);
        drop(call);
        assert_eq!(codes(&storage), ["open", "mismatch", "missing"]);
    }

    #[test]
    fn the_indexed_path_is_tried_first() {
        let folder = tempfile::tempdir().unwrap();
        let damaged = folder.path().join("sealed");
        fs::create_dir(&damaged).unwrap();
        let mut roots = vec![folder.path().to_path_buf(); CANDIDATES_MAX];
        roots.push(RECORDED.into());
        let storage = Storage::new(roots);
        Scanner::new(&storage).holdings(1001);
        // Enough corrupt copies in earlier paths to use up all attempts.
        let name = format!("s-t01001-{}", recorded_sector().number);
        fs::write(damaged.join(name), [1; 2048]).unwrap();
        assert_eq!(codes(&storage)[0], "open");
    }

    #[test]
    fn unreadable_paths_do_not_use_up_attempts() {
        let folder = tempfile::tempdir().unwrap();
        let refuses = folder.path().join("refuses");
        symlink(&refuses, &refuses).unwrap();
        let mut roots = vec![refuses; CANDIDATES_MAX];
        roots.push(RECORDED.into());
        let storage = Storage::new(roots);
        assert_eq!(codes(&storage), ["open", "unreadable", "unreadable"]);
    }

    #[test]
    fn the_sectors_of_an_unmounted_path_are_unavailable_not_missing() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("mount");
        symlink(fs::canonicalize(RECORDED).unwrap(), &root).unwrap();
        let storage = Storage::new(vec![root.clone()]);
        let mut scanner = Scanner::new(&storage);
        let held = scanner.holdings(1001);
        fs::remove_file(&root).unwrap();
        fs::create_dir(&root).unwrap();
        assert_eq!(scanner.holdings(1001), held);
        assert_eq!(codes(&storage), ["unavailable", "unavailable", "missing"]);
        fs::create_dir(root.join("sealed")).unwrap();
        assert_eq!(codes(&storage), ["missing"; 3]);
    }

    #[test]
    fn a_link_to_a_hung_mount_affects_only_its_sector() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("cache/s-t01001-1099511627776");
        fs::create_dir(folder.path().join("cache")).unwrap();
        symlink("/hangs/cache/1", link).unwrap();
        let storage = Storage::new(vec![folder.path().into(), RECORDED.into()]);
        let call = Arc::new(());
        storage.mark_hung(&[Path::new("/hangs")], Arc::downgrade(&call));
        assert_eq!(codes(&storage), ["open", "mismatch", "unavailable"]);
    }
}
