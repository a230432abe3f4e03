//! Proofs whose vectors stay on a card: the choice by free memory, giving way, and faults.

mod common;

use std::cell::Cell;
use std::fs;
use std::path::Path;
use std::sync::Mutex;

use common::card::ReferenceCard;
use common::kernels::{Alone, Reference, gpu_options};
use common::{Sample, comparable, shape};
use post_prover::{Circuit, Gpu, Memory, Options, Padding, Proof, ProveError, Prover, Turns};

const ROOMY: usize = 1 << 30;

type Damage<'a> = &'a dyn Fn(&mut Vec<u8>);

/// Each query has several chunks.
fn window(sectors: usize) -> Sample {
    let circuit = Circuit {
        blocks: 7,
        challenges: 1,
        shape: shape(1, false, false),
    };
    Sample::window(circuit, sectors)
}

fn open(sample: &Sample, path: &Path) -> Prover {
    Prover::open(path, sample.circuit, gpu_options(sample)).unwrap()
}

fn prove_in_turns(
    sample: &Sample,
    prover: &Prover,
    card: &ReferenceCard,
    turns: &dyn Turns,
    padding: Padding,
) -> Result<Proof, ProveError> {
    let gpu = Gpu {
        kernels: &mut Reference::default(),
        card: Some(card),
        turns,
    };
    let most = Mutex::new(0);
    let on_progress = &|permille: usize| {
        let mut most = most.lock().unwrap();
        *most = permille.max(*most);
    };
    let proof = sample
        .with_blocks(|blocks| prover.prove_on(gpu, blocks, padding, &comparable(), on_progress));
    assert_eq!(card.held_bytes(), 0);
    assert!(proof.is_err() || (990..=1000).contains(&*most.lock().unwrap()));
    proof
}

fn prove(sample: &Sample, prover: &Prover, card: &ReferenceCard) -> Result<Proof, ProveError> {
    prove_in_turns(sample, prover, card, &Alone, Padding::Merge)
}

#[test]
fn each_byte_less_on_the_card_gives_the_next_layout_and_the_same_proof() {
    let sample = window(5);
    let prover = open(&sample, &sample.fast_parameters());
    let expected = sample.prove(&prover, &comparable()).unwrap();
    assert!(sample.verifies(&expected));
    let (mut free_bytes, mut seen) = (ROOMY, Vec::new());
    while seen.last() != Some(&0) {
        let card = ReferenceCard::with_free(free_bytes);
        let proof = prove(&sample, &prover, &card).unwrap();
        assert_eq!((proof.bytes, proof.fault), (expected, None));
        let used = proof.card.unwrap();
        seen.push(used.vectors);
        // With less than the proof's own memory, the layout cannot be the same. The card checks that the MSMs fit too.
        free_bytes = used.peak_bytes.map_or(0, |bytes| bytes - 1);
    }
    seen.dedup();
    assert_eq!(seen, [3, 2, 0]);
}

#[test]
fn merged_padding_saves_terms_and_keeps_the_proof_at_every_fill() {
    for sectors in [1, 2, 3, 6, 7] {
        let sample = window(sectors);
        let prover = open(&sample, &sample.fast_parameters());
        let [merged, kept] = [Padding::Merge, Padding::Keep].map(|padding| {
            let card = ReferenceCard::with_free(ROOMY);
            let proof = prove_in_turns(&sample, &prover, &card, &Alone, padding).unwrap();
            assert_eq!(proof.fault, None);
            (
                proof.bytes,
                card.msms.into_inner().unwrap().iter().sum::<usize>(),
            )
        });
        assert!(sample.verifies(&merged.0));
        assert_eq!(merged.0, kept.0);
        assert_eq!(merged.1 < kept.1, sectors < 7);
    }
}

/// Another proof asks for the card whenever `is_wanted` says so, given the number of MSMs so far and of turns so far.
struct Rival<'a, F> {
    card: &'a ReferenceCard,
    is_wanted: F,
    turns: Cell<usize>,
    has_ended_turn: Cell<bool>,
}

impl<F: Fn(usize, usize) -> bool> Turns for Rival<'_, F> {
    fn must_give_way(&self) -> bool {
        (self.is_wanted)(self.card.msms.lock().unwrap().len(), self.turns.get())
    }

    fn wait_for_turn(&self) {
        assert_eq!(self.card.held_bytes(), 0);
        self.turns.set(self.turns.get() + 1);
    }

    fn end_turn(&self) {
        self.has_ended_turn.set(true);
    }
}

/// Returns the vectors that stayed on the card, and the MSMs that ran there.
fn beside_rival(free_bytes: usize, is_wanted: impl Fn(usize, usize) -> bool) -> (usize, usize) {
    let sample = window(5);
    let prover = open(&sample, &sample.fast_parameters());
    let card = &ReferenceCard::with_free(free_bytes);
    let rival = Rival {
        card,
        is_wanted,
        turns: Cell::new(0),
        has_ended_turn: Cell::new(false),
    };
    let proof = prove_in_turns(&sample, &prover, card, &rival, Padding::Merge).unwrap();
    assert!(sample.verifies(&proof.bytes) && proof.fault.is_none());
    // The rival must not wait while the host synthesizes.
    let vectors = proof.card.unwrap().vectors;
    assert_eq!(rival.has_ended_turn.get(), vectors == 0);
    (vectors, card.msms.lock().unwrap().len())
}

#[test]
fn a_proof_that_gives_way_after_each_chunk_holds_nothing_meanwhile_and_repeats_no_msm() {
    let (_, msms) = beside_rival(ROOMY, |_, _| false);
    assert!(msms > 10);
    assert_eq!(beside_rival(ROOMY, |msms, turns| msms >= turns), (3, msms));
}

#[test]
fn a_proof_moves_to_the_host_only_after_two_turns_in_a_row_without_a_chunk() {
    let (_, all) = beside_rival(ROOMY, |_, _| false);
    for before in [1, all - 1] {
        let interrupted =
            |times: usize| beside_rival(ROOMY, |msms, turns| msms >= before && turns <= 1 + times);
        assert_eq!(interrupted(1), (3, all));
        assert_eq!(interrupted(2), (0, before));
    }
}

#[test]
fn a_card_without_room_is_free_until_the_host_has_synthesized() {
    assert_eq!(beside_rival(0, |_, _| false), (0, 0));
}

#[test]
fn blst_repeats_a_wrong_sum_with_the_scalars_from_the_card() {
    let sample = window(5);
    let prover = open(&sample, &sample.fast_parameters());
    let mut card = ReferenceCard::with_free(ROOMY);
    card.is_faulty = true;
    let proof = prove(&sample, &prover, &card).unwrap();
    assert!(sample.verifies(&proof.bytes));
    let fault = proof.fault.unwrap();
    assert!(
        fault.starts_with("the GPU") && fault.ends_with("BG2"),
        "{fault}"
    );
}

#[test]
fn a_damaged_file_is_not_taken_for_a_wrong_sum() {
    // With two sectors, the last point belongs to the padding.
    for sample in [window(7), window(2)] {
        let good = fs::read(sample.fast_parameters()).unwrap();
        let (last, file) = (good.len() - 192, tempfile::NamedTempFile::new().unwrap());
        let damages: [Damage<'_>; 4] = [
            &|bytes| bytes[last + 191] ^= 1,
            &|bytes| bytes[last..].fill(0),
            &|bytes| bytes[last..].fill(0xff),
            &|bytes| bytes.truncate(last),
        ];
        for damage in damages {
            let mut bytes = good.clone();
            fs::write(file.path(), &bytes).unwrap();
            let prover = open(&sample, file.path());
            damage(&mut bytes);
            fs::write(file.path(), &bytes).unwrap();
            let result = prove(&sample, &prover, &ReferenceCard::with_free(ROOMY));
            assert!(
                matches!(result, Err(ProveError::Parameters(_))),
                "{result:?}"
            );
        }
    }
}

#[test]
fn a_resident_winning_prover_needs_no_disk_after_its_first_proof() {
    let sample = Sample::winning(shape(2, false, false), 5);
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::copy(sample.fast_parameters(), file.path()).unwrap();
    let options = Options {
        memory: Memory::Resident,
        ..gpu_options(&sample)
    };
    let prover = Prover::open(file.path(), sample.circuit, options).unwrap();
    let first = prove(&sample, &prover, &ReferenceCard::with_free(ROOMY)).unwrap();
    assert!(sample.verifies(&first.bytes));
    file.as_file().set_len(0).unwrap();
    // With less room, the card takes each kept chunk in parts.
    let less = ReferenceCard::with_free(first.card.unwrap().peak_bytes.unwrap());
    let second = prove(&sample, &prover, &less).unwrap();
    assert_eq!((second.bytes, second.fault), (first.bytes, None));
    assert_eq!(second.card.unwrap().vectors, 3);
}
