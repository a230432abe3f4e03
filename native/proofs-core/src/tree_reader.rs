//! Reads Merkle paths from a sector that was sealed with any `FIL_PROOFS_ROWS_TO_DISCARD`.
//! rust-fil-proofs has one value per process, and its merkletree crate cannot prove with more than 2.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use anyhow::Context;
use blstrs::Scalar;
use ff::PrimeField;
use post_prover::hash_children;
use rayon::prelude::*;

use crate::poseidon::scalar;
use crate::sample::encode_vanilla;
use crate::sector_files::{tree_files, VanillaRequest};

/// Does not check the paths against the root.
pub(crate) fn read_vanilla(
    request: &VanillaRequest<'_>,
    discarded: usize,
) -> anyhow::Result<Vec<u8>> {
    let shape = request.proof_type.size.shape();
    let levels = shape.base_levels;
    let files = tree_files(request.proof_type.size, discarded);
    let width = |level: usize| 8u64.pow((levels - level) as u32);
    // A tree file holds the levels above `discarded`, lowest first. Level 0 is the replica.
    let stored = |level: usize, first: u64, count: u64| {
        let (name, _) = &files[(first / width(level)) as usize];
        let below: u64 = (discarded + 1..level).map(width).sum();
        read_nodes(
            &request.cache.join(name),
            below + first % width(level),
            count,
        )
    };
    let mut rows = vec![BTreeMap::new(); levels];
    for &leaf in request.challenges {
        let segment = 8u64.pow(discarded as u32 + 1);
        let mut nodes = read_nodes(request.replica, leaf - leaf % segment, segment)?;
        for (level, row) in rows.iter_mut().enumerate() {
            let first = (leaf >> (3 * level)) / 8 * 8;
            if level > discarded {
                nodes = stored(level, first, 8)?;
            } else if level > 0 {
                nodes = nodes.par_chunks(8).map(hash_children).collect();
            }
            let siblings = &nodes[first as usize % nodes.len()..][..8];
            row.extend((first..).zip(siblings.iter().copied()));
        }
    }
    let mut nodes = Vec::new();
    for tree in 0..files.len() {
        nodes.extend(stored(levels, tree as u64, 1)?);
    }
    while nodes.len() > 1 {
        rows.push((0..).zip(nodes.iter().copied()).collect());
        nodes = nodes.chunks(8).map(hash_children).collect();
    }
    rows.push(BTreeMap::from([(0, nodes[0])]));
    let comm_c = read_nodes(&request.cache.join("p_aux"), 0, 1)?[0].to_repr();
    Ok(encode_vanilla(
        request.proof_type,
        &request.sector,
        comm_c,
        request.challenges,
        &rows,
    ))
}

fn read_nodes(path: &Path, first: u64, count: u64) -> anyhow::Result<Vec<Scalar>> {
    let mut words = vec![[0; 32]; count as usize];
    File::open(path)?.read_exact_at(words.as_flattened_mut(), first * 32)?;
    let nodes: Option<Vec<_>> = words.iter().map(scalar).collect();
    nodes.with_context(|| format!("{} contains an invalid field element", path.display()))
}
