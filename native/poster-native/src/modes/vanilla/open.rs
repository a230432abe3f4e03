//! Generates one sector's checked vanilla proof from one replica and one cache.
//!
//! Each file is opened once, and the planned reads are issued together. This code only waits for the I/O queues and the
//! hashing threads. It may wait for ever, so its caller keeps the time.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use frames::limits::SECTOR_BYTES_MAX;
use frames::{PostKind, ProofType, Randomness, Sector, Word, challenges, to_hex};
use proofs_core::{
    CORRUPT, Nodes, PlannedRead, SectorFile, TreeReader, comm_r, rows_of_length, tree_files,
};
use rayon::ThreadPool;
use rayon::prelude::*;

use super::failure::{OpenCode, OpenFailure};
use super::io_queue::{Call, Ticket};
use super::storage::Source;
use crate::system::lock;

/// The fields of an `open` request, without its sectors.
#[derive(PartialEq, Eq)]
pub struct Challenge {
    pub proof_type: ProofType,
    pub miner: u64,
    pub randomness: Randomness,
    /// Leaves to prove instead of those that the randomness selects.
    pub leaves: Option<Vec<u64>>,
}

/// Determines one vanilla proof.
#[derive(Clone, PartialEq, Eq)]
pub struct Wanted {
    pub sector: Sector,
    pub challenge: Arc<Challenge>,
}

impl Challenge {
    pub fn is_urgent(&self) -> bool {
        self.proof_type.kind == PostKind::Winning
    }
}

/// One try with one replica and one cache.
pub struct Attempt {
    pub wanted: Wanted,
    pub replica: Source,
    pub cache: Source,
    pub ticket: Arc<Ticket>,
    pub hashers: Arc<ThreadPool>,
    /// When a call last returned. Shared by the sector's attempts.
    pub progressed: Arc<Mutex<Instant>>,
}

pub type Outcome<T = Vec<u8>> = Result<T, OpenFailure>;

struct OpenFile {
    file: File,
    path: Arc<Path>,
    length: u64,
}

impl Attempt {
    /// Reports before it closes the files, because closing can hang too.
    pub fn run(&self, report: impl FnOnce(Outcome)) {
        let mut files = Vec::new();
        report(self.prove(&mut files));
    }

    /// Leaves the tree files and then the replica in `files`.
    fn prove(&self, files: &mut Vec<Arc<OpenFile>>) -> Outcome {
        let Wanted { sector, challenge } = &self.wanted;
        let proof_type = challenge.proof_type;
        let size = proof_type.size;
        // Only two calls go first, so a dead disk blocks two threads per sector.
        let p_aux = self.start(&self.cache, self.cache.path.join("p_aux"), read_p_aux);
        let replica = self.start(&self.replica, self.replica.path.clone(), open_file);
        let [comm_c, comm_r_last] = self.wait(&p_aux)?;
        let found = comm_r(&comm_c, &comm_r_last);
        if found != Some(sector.comm_r) {
            let owner = found.map_or("another comm_r".into(), |r| {
                format!("comm_r {}", to_hex(&r))
            });
            let (path, reason) = (self.cache.path.join("p_aux"), format!("belongs to {owner}"));
            return Err(OpenFailure::in_file(OpenCode::Mismatch, &path, &reason));
        }
        let open_tree = |(name, _)| self.start(&self.cache, self.cache.path.join(name), open_file);
        for tree in Vec::from_iter(tree_files(size, 0).into_iter().map(open_tree)) {
            files.push(self.wait(&tree)?);
        }
        let discarded = rows_of_length(size, files[0].length);
        let tree_length = tree_files(size, discarded)[0].1;
        files.iter().try_for_each(|tree| tree.check(tree_length))?;
        files.push(self.wait(&replica)?);
        files[files.len() - 1].check(size.bytes())?;

        let derive = || challenges(proof_type, &challenge.randomness, sector.number);
        let reader = TreeReader {
            proof_type,
            sector: *sector,
            challenges: &challenge.leaves.clone().unwrap_or_else(derive),
            discarded,
        };
        let hashing = Mutex::default();
        let nodes = self.read_nodes(&reader, files, &hashing)?;
        let finish = || timed(&hashing, || reader.finish(comm_c, nodes));
        let proof = self.hashers.install(finish).ok_or_else(|| self.corrupt())?;
        self.record_speed(*lock(&hashing));
        Ok(proof)
    }

    /// Issues the planned reads in batches that bound the memory. A usual sector needs one or two.
    fn read_nodes(
        &self,
        reader: &TreeReader<'_>,
        files: &[Arc<OpenFile>],
        hashing: &Mutex<Duration>,
    ) -> Outcome<Nodes> {
        let plan = reader.plan();
        let bytes_max = SECTOR_BYTES_MAX * if self.ticket.is_urgent { 8 } else { 1 };
        // On a path with a stuck call, one read must return before the others take a thread each.
        let mut room = match self.replica.queue.stuck_call() {
            Some(_) if !self.ticket.is_urgent => plan[0].length,
            _ => bytes_max,
        };
        let decode =
            |(read, bytes): &(&PlannedRead, Vec<u8>)| timed(hashing, || reader.decode(read, bytes));
        let (mut rest, mut nodes) = (&plan[..], Nodes::new());
        while !rest.is_empty() {
            let fits = |read: &&PlannedRead| {
                room.checked_sub(read.length)
                    .map(|left| room = left)
                    .is_some()
            };
            let batch;
            (batch, rest) = rest.split_at(rest.iter().take_while(fits).count());
            room = bytes_max;
            // The replica comes first in the plan. Its leaves are hashed while the tree files are read.
            let (leaves, trees) =
                batch.split_at(batch.partition_point(|read| read.file == SectorFile::Replica));
            let leaf_results = self.start_reads(&self.replica, leaves, files);
            let tree_results = self.start_reads(&self.cache, trees, files);
            let leaves = self.wait_for_reads(leaves, &leaf_results)?;
            let mut decoded: Vec<_> = match leaves.is_empty() {
                true => Vec::new(),
                false => self
                    .hashers
                    .install(|| leaves.par_iter().map(decode).collect()),
            };
            decoded.extend(
                self.wait_for_reads(trees, &tree_results)?
                    .iter()
                    .map(decode),
            );
            for found in decoded {
                nodes.extend(found.ok_or_else(|| self.corrupt())?);
            }
        }
        Ok(nodes)
    }

    /// Each result names the position of its read.
    fn start_reads(
        &self,
        source: &Source,
        reads: &[PlannedRead],
        files: &[Arc<OpenFile>],
    ) -> Receiver<Outcome<(usize, Vec<u8>)>> {
        let (sender, results) = channel();
        let call = |(position, read): (usize, &PlannedRead)| {
            let file = match read.file {
                SectorFile::Replica => &files[files.len() - 1],
                SectorFile::Tree(tree) => &files[tree],
            };
            self.read_call(file, read, position, Reply(Some(sender.clone())))
        };
        source.queue.submit(reads.iter().enumerate().map(call));
        results
    }

    fn wait_for_reads<'a>(
        &self,
        reads: &'a [PlannedRead],
        results: &Receiver<Outcome<(usize, Vec<u8>)>>,
    ) -> Outcome<Vec<(&'a PlannedRead, Vec<u8>)>> {
        let next = |_| {
            self.wait(results)
                .map(|(position, bytes)| (&reads[position], bytes))
        };
        reads.iter().map(next).collect()
    }

    fn read_call(
        &self,
        file: &Arc<OpenFile>,
        &PlannedRead { offset, length, .. }: &PlannedRead,
        position: usize,
        reply: Reply<(usize, Vec<u8>)>,
    ) -> Call {
        // A queued call must not own the file: whoever drops the call would have to close it.
        let weak = Arc::downgrade(file);
        let run = move || {
            let Some(open) = weak.upgrade() else { return };
            let mut bytes = vec![0; length];
            reply.send(match open.file.read_exact_at(&mut bytes, offset) {
                Ok(()) => Ok((position, bytes)),
                Err(error) => Err(OpenFailure::io(&open.path, &error)),
            });
        };
        Call {
            ticket: Arc::clone(&self.ticket),
            path: Arc::clone(&file.path),
            is_read: true,
            run: Box::new(run),
        }
    }

    fn start<T: Send + 'static>(
        &self,
        source: &Source,
        path: PathBuf,
        run: fn(&Path) -> Outcome<T>,
    ) -> Receiver<Outcome<T>> {
        let (sender, result) = channel();
        let reply = Reply(Some(sender));
        source.queue.submit([Call {
            ticket: Arc::clone(&self.ticket),
            path: path.as_path().into(),
            is_read: false,
            run: Box::new(move || reply.send(run(&path))),
        }]);
        result
    }

    fn wait<T>(&self, results: &Receiver<Outcome<T>>) -> Outcome<T> {
        let result = results.recv().expect("every call replies");
        *lock(&self.progressed) = Instant::now();
        result
    }

    fn corrupt(&self) -> OpenFailure {
        let detail = format!("{}: {CORRUPT}", self.replica.path.display());
        OpenFailure::new(OpenCode::Failed, detail)
    }

    fn record_speed(&self, hashing: Duration) {
        let proof_type = self.wanted.challenge.proof_type;
        let window = ProofType {
            kind: PostKind::Window,
            ..proof_type
        };
        let sectors = proof_type.challenges() as f64 / window.challenges() as f64;
        let hashing = hashing / self.hashers.current_num_threads() as u32;
        self.replica.queue.record_sector(sectors, hashing);
        if !Arc::ptr_eq(&self.replica.queue, &self.cache.queue) {
            self.cache.queue.record_sector(sectors, hashing);
        }
    }
}

/// Sends a call's result, or a failure if the call is dropped without running.
struct Reply<T>(Option<Sender<Outcome<T>>>);

impl<T> Reply<T> {
    fn send(mut self, result: Outcome<T>) {
        // The attempt may have ended on another call's error.
        let _ = self.0.take().map(|sender| sender.send(result));
    }
}

impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        if let Some(sender) = self.0.take() {
            let _ = sender.send(Err(OpenFailure::new(OpenCode::Unavailable, "cancelled")));
        }
    }
}

fn timed<T>(total: &Mutex<Duration>, work: impl FnOnce() -> T) -> T {
    let start = Instant::now();
    let result = work();
    *lock(total) += start.elapsed();
    result
}

/// p_aux: comm_c ‖ comm_r_last.
fn read_p_aux(path: &Path) -> Outcome<[Word; 2]> {
    let mut bytes = Vec::with_capacity(64);
    File::open(path)
        .and_then(|file| file.take(64).read_to_end(&mut bytes))
        .map_err(|error| OpenFailure::io(path, &error))?;
    match bytes.as_chunks() {
        (&[comm_c, comm_r_last], _) => Ok([comm_c, comm_r_last]),
        _ => Err(short(path, bytes.len() as u64, 64)),
    }
}

fn open_file(path: &Path) -> Outcome<Arc<OpenFile>> {
    let failed = |error: io::Error| OpenFailure::io(path, &error);
    let file = File::open(path).map_err(failed)?;
    let metadata = file.metadata().map_err(failed)?;
    if !metadata.is_file() {
        let reason = "is not a regular file";
        return Err(OpenFailure::in_file(OpenCode::Unreadable, path, reason));
    }
    // Read-ahead would fetch data that no challenge needs. The advice is optional.
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::Random);
    Ok(Arc::new(OpenFile {
        file,
        path: path.into(),
        length: metadata.len(),
    }))
}

impl OpenFile {
    fn check(&self, expected: u64) -> Outcome<()> {
        match self.length < expected {
            true => Err(short(&self.path, self.length, expected)),
            false => Ok(()),
        }
    }
}

fn short(path: &Path, length: u64, expected: u64) -> OpenFailure {
    let reason = format!("has {length} of {expected} bytes");
    OpenFailure::in_file(OpenCode::Short, path, &reason)
}
