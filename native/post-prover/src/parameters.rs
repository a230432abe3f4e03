//! Supplies the points of a `.params` file to the prover, one chunk at a time.
//!
//! Other threads read and decode the next chunks while the prover works on the current one. A streaming prover keeps nothing.
//! A resident WindowPoSt prover pins the file's pages, so all provers of a machine share one copy and decode it for each proof.
//! Only tables of multiples and the few points of WinningPoSt, which cannot wait for a disk, stay decoded in private memory.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use memmap2::Mmap;
use rayon::prelude::*;

use crate::buffer::{Buffer, Pod};
use crate::chunks::{plan, Chunk};
use crate::error::ProveError;
use crate::group::{Affine, G1, G2};
use crate::params_file::{Key, ParamsFile, Query};
use crate::read_ahead::read_ahead;
use crate::{Arithmetic, Circuit, Options};

/// Points whose multiples one task computes.
const TASK_POINTS: usize = 1024;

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
        let chunks = plan(&circuit, &options);
        Ok(Self {
            path: path.to_path_buf(),
            circuit,
            options,
            key: file.key()?,
            pinned: options.resident.then(|| Arc::new(file)),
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

    /// Starts reading at once, so that `consume` can do other work before it takes the first chunk. `on_progress` is called from any
    /// thread during reading and decoding.
    pub(crate) fn with_chunks<R>(
        &self,
        file: Option<&ParamsFile>,
        on_progress: &(dyn Fn() + Sync),
        consume: impl FnOnce(&mut dyn Iterator<Item = Loaded>) -> R,
    ) -> R {
        let loads = self
            .chunks
            .iter()
            .map(|chunk| self.load(file, chunk, on_progress));
        read_ahead(loads, |mut chunks| consume(&mut chunks))
    }

    /// Reads one chunk, unless its points are kept.
    pub(crate) fn load(
        &self,
        file: Option<&ParamsFile>,
        chunk: &Chunk,
        on_progress: &(dyn Fn() + Sync),
    ) -> Loaded {
        let kept = &self.kept[chunk.index];
        if let Some(Kept::Points(points)) = kept.get() {
            return Ok(Arc::clone(points));
        }
        let file = file.expect("the file is open while a chunk needs it");
        let points = Arc::new(match chunk.query {
            Query::BG2 => self.read::<G2>(file, chunk, on_progress)?,
            _ => self.read::<G1>(file, chunk, on_progress)?,
        });
        if self.options.resident {
            kept.get_or_init(|| self.keep(file, chunk, &points));
        }
        Ok(points)
    }

    fn keep(&self, file: &ParamsFile, chunk: &Chunk, points: &Arc<Buffer>) -> Kept {
        if self.circuit.is_winning() || chunk.windows.multiples > 1 {
            return Kept::Points(Arc::clone(points));
        }
        Kept::Pages {
            _pinned: file.pin(chunk.query, &chunk.points),
        }
    }

    /// Returns the chunk's points, each followed by its multiples.
    fn read<P: Affine + Pod>(
        &self,
        file: &ParamsFile,
        chunk: &Chunk,
        on_progress: &(dyn Fn() + Sync),
    ) -> Result<Buffer, ProveError> {
        let arithmetic = self.options.arithmetic;
        let multiples = chunk.windows.multiples;
        if multiples == 1 {
            return file.read::<P>(chunk.query, &chunk.points, arithmetic, on_progress);
        }
        let bases = file.read::<P>(chunk.query, &chunk.points, Arithmetic::Plain, on_progress)?;
        let mut table = Buffer::new::<P>(chunk.points.len() * multiples)?;
        let tasks = bases.view::<P>().par_chunks(TASK_POINTS);
        let rows = table
            .view_mut::<P>()
            .par_chunks_mut(TASK_POINTS * multiples);
        tasks.zip(rows).try_for_each(|(bases, rows)| {
            chunk.fill_multiples(bases, rows)?;
            rows.iter_mut().for_each(|point| arithmetic.import(point));
            on_progress();
            Ok::<(), ProveError>(())
        })?;
        Ok(table)
    }
}
