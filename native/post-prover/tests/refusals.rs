//! How the prover reads its parameter file, and which inputs it refuses.

mod common;

use std::fs;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Mutex, OnceLock};

use common::{Sample, comparable, shape};
use post_prover::{Circuit, Options, Padding, Phase, ProveError, Prover};

fn sample() -> Sample {
    let circuit = Circuit {
        blocks: 2,
        challenges: 2,
        shape: shape(2, false, false),
    };
    Sample::window(circuit, 2)
}

#[test]
fn damaged_parameters_are_refused() {
    let sample = sample();
    let bytes = fs::read(sample.points_without_setup()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("damaged.params");
    let refused = |bytes: &[u8], circuit: &Circuit| {
        fs::write(&path, bytes).unwrap();
        let proof = Prover::open(&path, *circuit, Options::default())
            .and_then(|prover| sample.prove(&prover, &comparable()));
        matches!(proof, Err(ProveError::Parameters(_)))
    };
    let middle = bytes.len() / 2;
    let mut off_curve = bytes.clone();
    off_curve[middle] ^= 1;
    let mut infinity = bytes.clone();
    let last = bytes.len() - 192;
    infinity[last..].fill(0);
    let zeroed = infinity.clone();
    infinity[last] = 0x40;
    let mut not_reduced = bytes.clone();
    not_reduced[0] = 0x1f;
    for bytes in [
        &bytes[..bytes.len() - 1],
        &[],
        &off_curve,
        &infinity,
        &zeroed,
        &not_reduced,
    ] {
        assert!(refused(bytes, &sample.circuit));
    }
    let other = Circuit {
        challenges: 3,
        ..sample.circuit
    };
    assert!(refused(&bytes, &other));
    assert!(!refused(&bytes, &sample.circuit));
}

#[test]
fn a_wrong_sum_of_several_chunks_names_the_damaged_one_or_is_repeated() {
    let sample = sample();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::copy(sample.points_without_setup(), file.path()).unwrap();
    let options = Options {
        chunk_bytes: 1024 * 96,
        ..Options::default()
    };
    let prover = Prover::open(file.path(), sample.circuit, options).unwrap();
    let expected = sample.prove(&prover, &comparable()).unwrap();
    let bytes = fs::read(file.path()).unwrap();
    let prove = |point: usize, is_transient: bool| {
        // The point's last byte. The h query follows the verifying key and a count.
        let at = 3 * 96 + 3 * 192 + 4 + 96 * sample.circuit.inputs() + 4 + 96 * point + 95;
        let good = bytes[at];
        fs::write(file.path(), &bytes).unwrap();
        let write = |byte| file.as_file().write_all_at(&[byte], at as u64).unwrap();
        write(good ^ 1);
        let (is_msm, first_report) = (AtomicBool::new(false), OnceLock::new());
        // Progress within the MSMs shows that the first chunk has been read.
        let on_progress = |permille| {
            if is_transient
                && is_msm.load(SeqCst)
                && permille > *first_report.get_or_init(|| permille)
            {
                write(good);
            }
        };
        let on_phase = &mut |phase| is_msm.store(phase == Phase::Msm, SeqCst);
        sample.with_blocks(|blocks| {
            prover.prove(
                blocks,
                Padding::Merge,
                &comparable(),
                on_phase,
                &on_progress,
            )
        })
    };
    let error = prove(2000, false).unwrap_err().to_string();
    assert!(error.contains("points 1023..2047 of query H"), "{error}");
    let proof = prove(0, true).unwrap();
    assert_eq!(proof.bytes, expected);
    assert!(proof.fault.unwrap().ends_with("of query H"));
}

#[test]
fn truncation_fails_a_proof_before_any_work_if_it_comes_first() {
    let sample = sample();
    let file = tempfile::NamedTempFile::new().unwrap();
    let restore = || fs::copy(sample.points_without_setup(), file.path()).unwrap();
    let length = restore();
    let truncate = || file.as_file().set_len(length / 2).unwrap();
    let streaming = Prover::open(file.path(), sample.circuit, Options::default()).unwrap();
    let expected = sample.prove(&streaming, &comparable()).unwrap();
    sample.with_blocks(|blocks| {
        let during = streaming.prove(
            blocks,
            Padding::Merge,
            &comparable(),
            &mut |_| truncate(),
            &|_| {},
        );
        let before = streaming.prove(
            blocks,
            Padding::Merge,
            &comparable(),
            &mut |_| panic!("work began"),
            &|_| {},
        );
        for result in [during, before] {
            assert!(result.unwrap_err().to_string().contains("truncated"));
        }
    });
    restore();
    assert_eq!(sample.prove(&streaming, &comparable()), Ok(expected));
}

#[test]
fn progress_covers_the_whole_proof_in_small_steps() {
    let sample = sample();
    let prover = Prover::open(
        &sample.points_without_setup(),
        sample.circuit,
        Options::default(),
    )
    .unwrap();
    let reports = Mutex::new(vec![0, 1000]);
    let report = |permille| reports.lock().unwrap().push(permille);
    sample
        .with_blocks(|blocks| {
            prover.prove(blocks, Padding::Merge, &comparable(), &mut |_| {}, &report)
        })
        .unwrap();
    let mut reports = reports.into_inner().unwrap();
    reports.sort_unstable();
    assert_eq!(reports.last(), Some(&1000));
    assert!(reports.windows(2).all(|pair| pair[1] - pair[0] <= 25));
}

#[test]
fn blocks_must_fit_the_circuit() {
    let sample = sample();
    let path = sample.points_without_setup();
    let prover = Prover::open(&path, sample.circuit, Options::default()).unwrap();
    sample.with_blocks(|blocks| {
        let prove = |blocks: &[_]| {
            prover.prove(blocks, Padding::Merge, &comparable(), &mut |_| {}, &|_| {})
        };
        assert_eq!(prove(&[]), Err(ProveError::Blocks));
        assert_eq!(prove(&[blocks, blocks].concat()), Err(ProveError::Blocks));
        let mut short = blocks.to_vec();
        short[1].inclusions = &short[1].inclusions[1..];
        assert_eq!(prove(&short), Err(ProveError::Blocks));
        let mut not_reduced = blocks.to_vec();
        not_reduced[0].comm_c = &[0xff; 32];
        assert_eq!(prove(&not_reduced), Err(ProveError::NonCanonical));
        // The prover still works.
        let first = prove(blocks).unwrap();
        assert_eq!(prove(blocks), Ok(first));
    });
}
