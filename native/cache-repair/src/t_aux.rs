//! The file t_aux, which describes the trees of a sealing run. No proof reads it, but Damocles refuses to prove a sector without it,
//! and a Snap upgrade reads it.

use frames::SectorSize;

use crate::layout::Trees;

/// The bincode encoding of `TemporaryAux` (storage-proofs-porep, `stacked/vanilla/params.rs`). rust-fil-proofs replaces the paths
/// when it reads the file.
pub(crate) fn t_aux(size: SectorSize, trees: Trees, cache: &str) -> Vec<u8> {
    let layers: u64 = match size {
        SectorSize::GiB32 | SectorSize::GiB64 => 11,
        _ => 2,
    };
    let leaves = size.shape().leaves();
    let base_tree_nodes = (8 * trees.leaves() - 1) / 7;
    let mut bytes = layers.to_le_bytes().to_vec();
    let mut add_store = |id: &str, nodes: u64, discarded: usize| {
        for text in [cache, id] {
            bytes.extend((text.len() as u64).to_le_bytes());
            bytes.extend(text.as_bytes());
        }
        // `Some(nodes)`.
        bytes.push(1);
        bytes.extend(nodes.to_le_bytes());
        bytes.extend((discarded as u64).to_le_bytes());
    };
    for layer in 1..=layers {
        add_store(&format!("layer-{layer}"), leaves, 0);
    }
    add_store("tree-d", 2 * leaves - 1, 0);
    add_store("tree-r-last", base_tree_nodes, trees.discarded);
    add_store("tree-c", base_tree_nodes, 0);
    bytes
}
