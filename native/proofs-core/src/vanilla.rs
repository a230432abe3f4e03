//! Generates a sector's vanilla proof with plain blocking reads. The `vanilla` mode schedules the same reads itself.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use anyhow::Context;

use crate::sector_files::{VanillaRequest, discarded_rows, tree_files};
use crate::{CoreError, SectorFile, TreeReader, guarded};

/// Why a complete sector has no valid proof.
pub const CORRUPT: &str = "the replica or its tree is corrupt";

/// Generates and checks one sector's vanilla proof.
pub fn generate_vanilla(request: &VanillaRequest<'_>) -> Result<Vec<u8>, CoreError> {
    let size = request.proof_type.size;
    let reader = TreeReader {
        proof_type: request.proof_type,
        sector: request.sector,
        challenges: request.challenges,
        discarded: discarded_rows(request.cache, size),
    };
    let trees = tree_files(size, reader.discarded);
    guarded(|| {
        let mut nodes = Vec::new();
        for read in reader.plan() {
            let path = match read.file {
                SectorFile::Replica => request.replica.to_path_buf(),
                SectorFile::Tree(tree) => request.cache.join(&trees[tree].0),
            };
            let bytes = read_at(&path, read.offset, read.length)?;
            nodes.extend(reader.decode(&read, &bytes).context(CORRUPT)?);
        }
        let p_aux = fs::read(request.cache.join("p_aux"))?;
        let comm_c = p_aux.first_chunk().context("p_aux is truncated")?;
        reader.finish(*comm_c, nodes).context(CORRUPT)
    })
}

fn read_at(path: &Path, offset: u64, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; length];
    File::open(path)?.read_exact_at(&mut bytes, offset)?;
    Ok(bytes)
}
