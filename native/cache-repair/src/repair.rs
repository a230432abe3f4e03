//! Repairs every copy of one sector: chooses the replicas and their cache directories, rebuilds, verifies and installs.

use std::fs::Metadata;
use std::path::{Path, PathBuf};

use frames::{SectorSize, Word};

use crate::bounded::Bounded;
use crate::error::{Cause, RepairError, Result};
use crate::install::Workspace;
use crate::layout::{KINDS, Kind, SectorId, Trees};
use crate::locate::{Place, detect_trees, find_places};
use crate::p_aux::PAux;
use crate::t_aux::t_aux;
use crate::trees::{build_trees, stored_root};

/// A sector to repair.
#[derive(Clone, Debug)]
pub struct Request {
    /// The storage paths to search.
    pub storage: Vec<PathBuf>,
    /// Names the files.
    pub sector: SectorId,
    /// Decides the tree shape.
    pub size: SectorSize,
    /// From the chain.
    pub comm_r: Word,
    /// The node's copy. It may predate a Snap upgrade.
    pub p_aux: Option<PAux>,
    /// Write the cache directory under this path, and nothing to storage.
    pub out: Option<PathBuf>,
    /// Overrides the detected `FIL_PROOFS_ROWS_TO_DISCARD`.
    pub rows_to_discard: Option<usize>,
    /// Also replace healthy tree files that have another layout.
    pub force: bool,
    /// The time limit of one file operation.
    pub io: Bounded,
}

/// A cache directory that now matches CommR.
#[derive(Debug)]
pub struct Repaired {
    /// The cache directory.
    pub cache: PathBuf,
    /// The files that were created or replaced. Empty if the cache was intact.
    pub written: Vec<String>,
    /// The directory with the replaced files.
    pub kept: Option<PathBuf>,
    /// The layout of the tree files.
    pub rows_to_discard: usize,
}

/// What a repair reports while it runs.
#[derive(Debug)]
pub enum Event<'a> {
    /// A storage path could not be searched.
    Unsearched(&'a RepairError),
    /// This many bytes of the current replica are done.
    Progress(u64),
    /// The outcome for one replica.
    Copy(&'a Path, Result<Repaired>),
}

/// Returns an error if there is nothing to work from. Otherwise, it reports at least one [`Event::Copy`].
pub fn repair(request: &Request, report: &mut dyn FnMut(Event<'_>)) -> Result<()> {
    let (places, unsearched) = find_places(request.io, &request.storage, request.sector);
    for error in &unsearched {
        report(Event::Unsearched(error));
    }
    // A path that could not be searched may have what is missing.
    let missing = |cause, reason: &str| {
        let (reason, path) = (reason.into(), None);
        let error = unsearched.first().cloned();
        Err(error.unwrap_or(RepairError {
            cause,
            reason,
            path,
        }))
    };
    let kinds = current_kinds(request, &places);
    let replicas = |kind: Kind| {
        let of_kind = places.iter().filter(move |place| place.kind == kind);
        of_kind.filter_map(|place| Some((place, place.replica.as_ref()?)))
    };
    if !kinds.iter().any(|&kind| replicas(kind).next().is_some()) {
        let folders: Vec<_> = kinds.iter().map(|kind| kind.replicas).collect();
        let reason = format!(
            "no storage path has its replica in {}/",
            folders.join("/ or ")
        );
        return missing(Cause::NoReplica, &reason);
    }
    let on_disk = places.iter().filter_map(|place| place.p_aux);
    let known: Vec<_> = on_disk.chain(request.p_aux).collect();
    if known.is_empty() {
        return missing(Cause::NoPAux, "its p_aux is lost, and the node has no copy");
    }
    let mut outcomes = Vec::new();
    for (place, replica) in kinds.into_iter().flat_map(replicas) {
        let is_done = |(other, outcome): &(&Place, Result<Repaired>)| {
            outcome.is_ok() && (request.out.is_some() || other.kind != place.kind)
        };
        if outcomes.iter().any(is_done) {
            break;
        }
        let cache = cache_of(place, &places);
        let progress = &mut |bytes| report(Event::Progress(bytes));
        let outcome = repair_copy(request, place, replica, cache, &known, progress);
        outcomes.push((place, outcome));
    }
    // Once one kind of replica matches the chain, the other is no copy of this sector.
    let good = outcomes.iter().find(|(_, outcome)| outcome.is_ok());
    let current = good.map(|(place, _)| place.kind);
    for (place, outcome) in outcomes {
        if current.is_none_or(|kind| kind == place.kind) {
            report(Event::Copy(&place.replica_path(), outcome));
        }
    }
    Ok(())
}

/// A p_aux that matches CommR tells whether the chain has the sealed replica or its update.
fn current_kinds(request: &Request, places: &[Place]) -> Vec<Kind> {
    let matches = |place: &&Place| place.p_aux.and_then(PAux::comm_r) == Some(request.comm_r);
    let current = places.iter().find(matches);
    current.map_or(KINDS.to_vec(), |place| vec![place.kind])
}

/// The cache beside the replica, unless there is none and another storage path has a cache without a replica.
fn cache_of<'a>(replica: &'a Place, places: &'a [Place]) -> &'a Place {
    let is_apart = |other: &&Place| other.kind == replica.kind && other.replica.is_none();
    let apart = places.iter().find(is_apart);
    apart.filter(|_| !replica.has_cache).unwrap_or(replica)
}

fn repair_copy(
    request: &Request,
    place: &Place,
    metadata: &Metadata,
    cache: &Place,
    known: &[PAux],
    progress: &mut dyn FnMut(u64),
) -> Result<Repaired> {
    let (io, size, replica) = (request.io, request.size, place.replica_path());
    if metadata.len() < size.bytes() {
        let predicate = format!("has {} of {} bytes", metadata.len(), size.bytes());
        return Err(RepairError::at(Cause::ReplicaDamaged, &replica, &predicate));
    }
    let trees = match request.rows_to_discard {
        Some(rows) => Trees::new(size.shape(), rows),
        None => detect_trees(io, cache, size.shape())?,
    };
    let target = Place {
        root: request.out.as_ref().unwrap_or(&cache.root).clone(),
        ..cache.clone()
    };
    if request.rows_to_discard.is_some() && !request.force {
        keep_healthy_layout(request, &target, trees, known)?;
    }
    let work = Workspace::open(io, &target, metadata)?;
    let mut build = || {
        let comm_r_last = build_trees(io, &replica, trees, &work.partial, progress)?;
        verify(request.comm_r, comm_r_last, known, &replica)
    };
    let is_wrong = |built: &Result<PAux>| {
        let cause = built.as_ref().err().map(|error| error.cause);
        matches!(
            cause,
            Some(Cause::ReplicaDamaged | Cause::Mismatch | Cause::Superseded)
        )
    };
    let is_resumed = work.is_resumed()?;
    let mut built = build();
    if is_resumed && is_wrong(&built) {
        // A crash may have damaged the earlier files, or they came from another replica.
        work.clear()?;
        built = build();
    }
    if is_wrong(&built) {
        work.remove();
        return Err(built.expect_err("it is wrong"));
    }
    let repaired = install(&work, built?, size, trees)?;
    work.remove();
    Ok(repaired)
}

/// Fails if the target has good tree files of another layout. rust-fil-proofs reads only one layout, and a prover may rely on this one.
fn keep_healthy_layout(
    request: &Request,
    target: &Place,
    wanted: Trees,
    known: &[PAux],
) -> Result<()> {
    let (io, cache) = (request.io, target.cache_path());
    let present = detect_trees(io, target, request.size.shape())?;
    if present == wanted {
        return Ok(());
    }
    match stored_root(io, &cache, present)? {
        Some(root) if verify(request.comm_r, root, known, &cache).is_ok() => {
            let (present, wanted) = (present.discarded, wanted.discarded);
            let predicate =
                format!("has healthy tree files with rows-to-discard {present}, not {wanted}");
            Err(RepairError::at(Cause::OtherLayout, &cache, &predicate))
        }
        _ => Ok(()),
    }
}

/// Returns the p_aux that joins the new root to CommR.
fn verify(comm_r: Word, comm_r_last: Word, known: &[PAux], replica: &Path) -> Result<PAux> {
    let matches = |p_aux: &PAux| p_aux.comm_r() == Some(comm_r);
    let mut rebuilt = known.iter().map(|&old| PAux { comm_r_last, ..old });
    rebuilt.find(matches).ok_or_else(|| {
        let is_intact = known.iter().any(|old| old.comm_r_last == comm_r_last);
        let (cause, predicate) = match known.iter().any(matches) {
            true if is_intact => (
                Cause::Superseded,
                "is intact, but belongs to another commitment",
            ),
            true => (Cause::ReplicaDamaged, "does not match the sector's CommR"),
            false => (
                Cause::Mismatch,
                "does not match the sector's CommR, and neither does any p_aux",
            ),
        };
        RepairError::at(cause, replica, predicate)
    })
}

fn install(work: &Workspace, p_aux: PAux, size: SectorSize, trees: Trees) -> Result<Repaired> {
    work.stage("p_aux", p_aux.to_bytes())?;
    // p_aux goes last, because the index lists a sector as soon as it exists.
    let mut names = Vec::new();
    for name in trees.names().into_iter().chain(["p_aux".into()]) {
        if !work.is_current(&name)? {
            names.push(name);
        }
    }
    // Some sealers write no t_aux, so its absence alone is no damage.
    if !names.is_empty() && !work.has("t_aux")? {
        work.stage("t_aux", t_aux(size, trees, &work.cache.to_string_lossy()))?;
        names.insert(0, "t_aux".into());
    }
    let mut kept = None;
    for name in &names {
        if work.install(name)? {
            kept = Some(work.replaced.clone());
        }
    }
    Ok(Repaired {
        cache: work.cache.clone(),
        written: names,
        kept,
        rows_to_discard: trees.discarded,
    })
}
