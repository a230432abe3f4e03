//! Resident parameters, and faults of the parameter file in the middle of a proof.

mod common;

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use common::kernels::prove_in_steps;
use common::{Sample, comparable, shape};
use post_prover::{Circuit, Memory, Options, Padding, ProveError, Prover};
use tempfile::NamedTempFile;

fn window(blocks: usize) -> Sample {
    let circuit = Circuit {
        blocks,
        challenges: 2,
        shape: shape(2, false, false),
    };
    Sample::window(circuit, blocks)
}

fn copy_of_points(sample: &Sample) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    fs::copy(sample.points_without_setup(), file.path()).unwrap();
    file
}

fn resident(sample: &Sample, path: &Path) -> Prover {
    let options = Options {
        memory: Memory::Resident,
        ..Options::default()
    };
    Prover::open(path, sample.circuit, options).unwrap()
}

#[test]
fn a_resident_window_prover_survives_the_deletion_of_its_file_and_reports_a_truncation() {
    let sample = window(2);
    let (file, path) = copy_of_points(&sample).into_parts();
    let prover = resident(&sample, &path);
    let expected = sample.prove(&prover, &comparable()).unwrap();
    path.close().unwrap();
    assert_eq!(sample.prove(&prover, &comparable()), Ok(expected));
    file.set_len(4096).unwrap();
    let error = sample.prove(&prover, &comparable()).unwrap_err();
    assert!(error.to_string().contains("truncated"));
}

#[test]
fn a_resident_winning_prover_needs_no_disk_after_its_first_proof() {
    let sample = Sample::winning(shape(2, false, false), 3);
    let file = copy_of_points(&sample);
    let prover = resident(&sample, file.path());
    let expected = sample.prove(&prover, &comparable()).unwrap();
    file.as_file().set_len(0).unwrap();
    assert_eq!(sample.prove(&prover, &comparable()), Ok(expected));
}

#[test]
fn a_fault_of_the_file_at_any_step_of_a_gpu_proof_gives_an_error_or_the_right_proof() {
    let sample = window(4);
    let truncate = |file: &File| file.set_len(4096).unwrap();
    let flip = |file: &File| {
        let (mut byte, last) = ([0], file.metadata().unwrap().len() - 1);
        file.read_exact_at(&mut byte, last).unwrap();
        file.write_all_at(&[byte[0] ^ 1], last).unwrap();
    };
    let prove = |merges, fault: &dyn Fn(&File), at: usize| {
        let (file, mut steps) = (copy_of_points(&sample), 0);
        let before_step = &mut || {
            if steps == at {
                fault(file.as_file());
            }
            steps += 1;
        };
        let proof = prove_in_steps(
            &sample,
            file.path(),
            merges,
            Padding::Merge,
            &comparable(),
            before_step,
        );
        (proof.map(|(proof, _)| proof), steps)
    };
    let (expected, steps) = prove(false, &|_| {}, 0);
    assert!(expected.is_ok() && steps > 12);
    // The last chunk is read once the third last one is in use, and not before.
    for at in [0, 7, steps - 4] {
        for (result, _) in [prove(true, &truncate, at), prove(false, &flip, at)] {
            assert!(
                matches!(result, Err(ProveError::Parameters(_))),
                "{at}: {result:?}"
            );
        }
    }
    assert_eq!(prove(true, &truncate, steps - 1).0, expected);
}
