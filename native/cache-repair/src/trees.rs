//! Builds tree-r-last files from a replica, in constant memory.
//!
//! A file's lowest row is appended as the replica is read, so the file is its own checkpoint. The higher rows are always computed from
//! the row in the file. A correct root therefore vouches for the whole file, even after a crash.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use frames::Word;
use post_prover::hash_row;
use rayon::prelude::*;

use crate::bounded::{Bounded, Pending};
use crate::error::{Cause, RepairError, Result};
use crate::layout::Trees;
use crate::p_aux::hash_pair;

/// Nodes per read: 8 MiB, which is one stored node with the most discarded rows. Two chunks are in memory.
const CHUNK_NODES: u64 = 8u64.pow(Trees::DISCARDED_MAX as u32 + 1);
/// Nodes per task of a hashing thread.
const TASK_NODES: usize = 256;

/// Writes or continues the files in `work`, and returns comm_r_last. `progress` gets the bytes of the replica that are done.
pub fn build_trees(
    io: Bounded,
    replica: &Path,
    trees: Trees,
    work: &Path,
    progress: &mut dyn FnMut(u64),
) -> Result<Word> {
    let mut roots = Vec::new();
    for (name, tree) in trees.names().iter().zip(0..) {
        let file = work.join(name);
        let leaves = tree * trees.leaves()..(tree + 1) * trees.leaves();
        append_lowest_row(io, replica, leaves, trees.discarded + 1, &file, progress)?;
        roots.push(write_higher_rows(io, &file, trees)?);
    }
    Ok(join_roots(roots))
}

/// The comm_r_last of the files in `cache`. Returns `None` if one is missing or unreadable, or if a row does not hash to the next.
pub(crate) fn stored_root(io: Bounded, cache: &Path, trees: Trees) -> Result<Option<Word>> {
    let root = |name: &String| -> Result<Word> {
        let file = cache.join(name);
        let mut start = 0;
        for width in trees.stored_rows().filter(|&width| width > 1) {
            let end = start + width;
            for (range, chunk) in chunks(io, &file, start..end, false) {
                let above = end + (range.start - start) / 8..end + (range.end - start) / 8;
                if hash_levels(chunk?, 1) != Some(read_nodes(io, &file, above, false).wait()?) {
                    return Err(RepairError::at(Cause::Mismatch, &file, "is damaged"));
                }
            }
            start = end;
        }
        Ok(read_nodes(io, &file, start..start + 1, false).wait()?[0])
    };
    match trees.names().iter().map(root).collect::<Result<Vec<_>>>() {
        Ok(roots) => Ok(roots
            .iter()
            .all(frames::is_canonical)
            .then(|| join_roots(roots))),
        Err(error) if error.cause == Cause::Hung => Err(error),
        Err(_) => Ok(None),
    }
}

/// The root above the base trees.
fn join_roots(mut roots: Vec<Word>) -> Word {
    if roots.len() >= 8 {
        roots = hash_row(&roots).expect("digests are field elements");
    }
    match roots[..] {
        [left, right] => hash_pair([left, right]).expect("digests are field elements"),
        _ => roots[0],
    }
}

fn append_lowest_row(
    io: Bounded,
    replica: &Path,
    leaves: Range<u64>,
    levels: usize,
    file: &Path,
    progress: &mut dyn FnMut(u64),
) -> Result<()> {
    let span = 8u64.pow(levels as u32);
    let written = io.write(file, |file| {
        Ok(open_for_writing(file)?.metadata()?.len() / 32)
    })?;
    let first = leaves.end.min(leaves.start + written * span);
    progress(32 * first);
    for (range, chunk) in chunks(io, replica, first..leaves.end, true) {
        let children = chunk.map_err(RepairError::of_replica)?;
        let parents = hash_levels(children, levels).ok_or_else(|| {
            let (from, to) = (32 * range.start, 32 * range.end);
            let predicate = format!("has an invalid field element between bytes {from} and {to}");
            RepairError::at(Cause::ReplicaDamaged, replica, &predicate)
        })?;
        write_nodes(io, file, (range.start - leaves.start) / span, parents)?;
        progress(32 * range.end);
    }
    Ok(())
}

/// Returns the root.
fn write_higher_rows(io: Bounded, file: &Path, trees: Trees) -> Result<Word> {
    let damaged = || RepairError::at(Cause::Mismatch, file, "was damaged after it was written");
    let mut start = 0;
    for width in trees.stored_rows().filter(|&width| width > 1) {
        let end = start + width;
        for (range, chunk) in chunks(io, file, start..end, false) {
            let parents = hash_levels(chunk?, 1).ok_or_else(damaged)?;
            write_nodes(io, file, end + (range.start - start) / 8, parents)?;
        }
        start = end;
    }
    io.write(file, move |file| {
        let file = open_for_writing(file)?;
        file.set_len(32 * (start + 1))?;
        file.sync_all()
    })?;
    let root = read_nodes(io, file, start..start + 1, false).wait()?[0];
    Some(root).filter(frames::is_canonical).ok_or_else(damaged)
}

fn hash_levels(mut nodes: Vec<Word>, levels: usize) -> Option<Vec<Word>> {
    for _ in 0..levels {
        let parts: Option<Vec<_>> = nodes.par_chunks(TASK_NODES).map(hash_row).collect();
        nodes = parts?.concat();
    }
    Some(nodes)
}

/// Reads one chunk ahead, and only one at a time, so that a disk sees sequential reads.
fn chunks(
    io: Bounded,
    file: &Path,
    nodes: Range<u64>,
    is_read_once: bool,
) -> impl Iterator<Item = (Range<u64>, Result<Vec<Word>>)> {
    let start = move |first: u64| {
        let range = first..nodes.end.min(first + CHUNK_NODES);
        (!range.is_empty()).then(|| (range.clone(), read_nodes(io, file, range, is_read_once)))
    };
    let mut next = start(nodes.start);
    std::iter::from_fn(move || {
        let (range, pending) = next.take()?;
        let chunk = pending.wait();
        if chunk.is_ok() {
            next = start(range.end);
        }
        Some((range, chunk))
    })
}

fn read_nodes(
    io: Bounded,
    file: &Path,
    nodes: Range<u64>,
    is_read_once: bool,
) -> Pending<Vec<Word>> {
    io.start_read(file, move |file| {
        let (file, count) = (File::open(file)?, nodes.end - nodes.start);
        let mut words = vec![[0; 32]; count as usize];
        file.read_exact_at(words.as_flattened_mut(), 32 * nodes.start)?;
        if is_read_once {
            // A replica would push the parameters of a prover out of the page cache.
            #[cfg(target_os = "linux")]
            let _ = rustix::fs::fadvise(
                &file,
                32 * nodes.start,
                std::num::NonZeroU64::new(32 * count),
                rustix::fs::Advice::DontNeed,
            );
        }
        Ok(words)
    })
}

fn write_nodes(io: Bounded, file: &Path, first: u64, nodes: Vec<Word>) -> Result<()> {
    io.write(file, move |file| {
        open_for_writing(file)?.write_all_at(nodes.as_flattened(), 32 * first)
    })
}

/// Never follows a link, which could lead to a replica.
pub(crate) fn open_for_writing(file: &Path) -> std::io::Result<File> {
    let mut options = File::options();
    options.write(true).create(true).truncate(false);
    options.custom_flags(libc::O_NOFOLLOW).open(file)
}
