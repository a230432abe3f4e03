//! A parameter file of any size that takes no room on the disk.

use std::io::Write;
use std::os::unix::fs::FileExt;

use blstrs::{G1Affine, G2Affine};
use group::prime::PrimeCurveAffine;
use post_prover::Circuit;
use tempfile::NamedTempFile;

/// Has a key and the right counts, and zeros as its points. Also returns the offset of each query's first point.
pub fn parameters(circuit: &Circuit) -> (NamedTempFile, Vec<usize>) {
    let mut file = NamedTempFile::new().unwrap();
    let g1 = &G1Affine::generator().to_uncompressed()[..];
    let g2 = &G2Affine::generator().to_uncompressed()[..];
    let key = [g1, g1, g2, g2, g1, g2].concat();
    file.write_all(&key).unwrap();
    let counts = [circuit.inputs()]
        .into_iter()
        .chain(circuit.parameter_counts());
    let (mut end, mut starts) = (key.len(), Vec::new());
    for (count, point_bytes) in counts.zip([96, 96, 96, 96, 96, 192]) {
        let count_bytes = (count as u32).to_be_bytes();
        file.as_file()
            .write_all_at(&count_bytes, end as u64)
            .unwrap();
        starts.push(end + 4);
        end += 4 + count * point_bytes;
    }
    file.as_file().set_len(end as u64).unwrap();
    (file, starts.split_off(1))
}
