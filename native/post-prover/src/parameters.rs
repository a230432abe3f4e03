//! Supplies the points of a `.params` file to the prover, one chunk at a time.
//!
//! Other threads read and decode the next chunks while the prover works on the current one. A streaming prover keeps nothing.
//! A resident WindowPoSt prover pins the file's pages, so all provers of a machine share one copy and decode it for each proof.
//! Only the few points of WinningPoSt, which cannot wait for a disk, stay decoded in private memory.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use memmap2::Mmap;

use crate::buffer::Buffer;
use crate::chunks::{Chunk, plan};
use crate::error::ProveError;
use crate::group::{G1, G2};
use crate::params_file::{Key, ParamsFile, Query};
use crate::read_ahead::{CHUNKS_AHEAD, read_ahead};
use crate::{Circuit, Memory, Options};

/// The parameters of one circuit.
pub(crate) struct Parameters {
    path: PathBuf,
    circuit: Circuit,
    pub(crate) options: Options,
    pub(crate) key: Key,
    /// In file order, without b_g1.
    pub(crate) chunks: Vec<Chunk>,
    /// A resident prover's file, which still works after its deletion.
    pinned: Option<Arc<ParamsFile>>,
    /// What a resident prover holds of each chunk.
    kept: Vec<OnceLock<Kept>>,
}

enum Kept {
    Points(Arc<Buffer>),
    Pages { _pinned: Option<Mmap> },
}

/// The decoded points of a chunk.
pub(crate) type Loaded = Result<Arc<Buffer>, ProveError>;

impl Parameters {
    /// Checks the file's length and counts and reads the key. The first proof reads the other points.
    pub(crate) fn open(
        path: &Path,
        circuit: Circuit,
        options: Options,
    ) -> Result<Self, ProveError> {
        let file = ParamsFile::open(path, &circuit)?;
        let chunks = plan(&circuit, options.chunk_bytes);
        Ok(Self {
            path: path.to_path_buf(),
            circuit,
            options,
            key: file.key()?,
            pinned: (options.memory == Memory::Resident).then(|| Arc::new(file)),
            kept: chunks.iter().map(|_| OnceLock::new()).collect(),
            chunks,
        })
    }

    /// Opens the file for one proof, unless all points are kept decoded. Opening it anew survives a remount or a replaced file.
    pub(crate) fn file(&self) -> Result<Option<Arc<ParamsFile>>, ProveError> {
        let is_decoded = |kept: &OnceLock<Kept>| matches!(kept.get(), Some(Kept::Points(_)));
        if self.kept.iter().all(is_decoded) {
            return Ok(None);
        }
        Ok(Some(match &self.pinned {
            Some(file) if !self.path.exists() => Arc::clone(file),
            _ => Arc::new(ParamsFile::open(&self.path, &self.circuit)?),
        }))
    }

    /// Whether the first proof leaves the decoded points in memory.
    pub(crate) fn keeps_points(&self) -> bool {
        self.options.memory == Memory::Resident && self.circuit.is_winning()
    }

    /// Starts reading at once, so that `consume` can do other work before it takes the first chunk. `on_progress` is called from any
    /// thread during reading and decoding.
    pub(crate) fn with_chunks<R>(
        &self,
        file: Option<&ParamsFile>,
        chunks: &[&Chunk],
        on_progress: &(dyn Fn() + Sync),
        consume: impl FnOnce(&mut dyn Iterator<Item = Loaded>) -> R,
    ) -> R {
        // The kernel clears each new page, and a hypervisor may have to supply it first. So a chunk takes the memory of the latest one
        // that the prover has finished.
        let mut recent: [Option<Arc<Buffer>>; CHUNKS_AHEAD + 1] = Default::default();
        let loads = chunks.iter().enumerate().map(move |(position, chunk)| {
            let place = &mut recent[position % (CHUNKS_AHEAD + 1)];
            let spent = place.take().and_then(Arc::into_inner);
            let points = self.load(file, chunk, spent, on_progress)?;
            Ok(Arc::clone(place.insert(points)))
        });
        read_ahead(loads, |mut chunks| consume(&mut chunks))
    }

    /// Reads one chunk, unless its points are kept.
    pub(crate) fn load(
        &self,
        file: Option<&ParamsFile>,
        chunk: &Chunk,
        spent: Option<Buffer>,
        on_progress: &(dyn Fn() + Sync),
    ) -> Loaded {
        let kept = &self.kept[chunk.index];
        if let Some(Kept::Points(points)) = kept.get() {
            return Ok(Arc::clone(points));
        }
        let file = file.expect("the file is open while a chunk needs it");
        let arithmetic = self.options.arithmetic;
        let read = match chunk.query {
            Query::BG2 => ParamsFile::read::<G2>,
            _ => ParamsFile::read::<G1>,
        };
        let points = read(
            file,
            chunk.query,
            &chunk.points,
            spent,
            arithmetic,
            on_progress,
        )?;
        let points = Arc::new(points);
        if self.keeps_points() {
            kept.get_or_init(|| Kept::Points(Arc::clone(&points)));
        }
        self.pin(Some(file), chunk);
        Ok(points)
    }

    /// A resident prover keeps the pages of a chunk that it has read, unless it keeps the decoded points.
    pub(crate) fn pin(&self, file: Option<&ParamsFile>, chunk: &Chunk) {
        if let Some(file) = file
            && self.options.memory == Memory::Resident
            && !self.keeps_points()
        {
            self.kept[chunk.index].get_or_init(|| Kept::Pages {
                _pinned: file.pin(chunk.query, &chunk.points),
            });
        }
    }
}
