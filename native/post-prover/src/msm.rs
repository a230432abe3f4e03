//! Multi-scalar multiplication (MSM): Σ scalar · base by Pippenger's bucket method with signed digits.
//!
//! A round is one window. With precomputed multiples of the bases, several windows share a round and its bucket reduction.
//! Each thread that works on a round has its own buckets and takes pieces of the terms until none is left. It then joins the round
//! that needs help most. Small pieces thus balance the threads with few sets of buckets.
//!
//! The terms arrive in parts, and the buckets stay filled from one part to the next. So a large MSM pays for its bucket reductions
//! once, and can use wider windows than one part could.

use std::borrow::Cow;
use std::iter::from_fn;
use std::mem::take;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard};

use blst::{blst_p1, blst_p2};
use rayon::prelude::*;

use crate::arithmetic::{Arithmetic, Curve};
use crate::bucket_set::BucketSet;
use crate::buckets::Buckets;
use crate::lanes::{Kernel, Lanes};
use crate::windows::Windows;
use crate::{Affine, Signed, G1, G2};

/// Terms that a thread takes at a time. The longest piece lasts a few milliseconds, so a pause waits only for reductions.
const PIECE_MIN: usize = 64;
const PIECE_MAX: usize = 1 << 14;
/// Pieces per round, within those limits.
const PIECES: usize = 256;

/// Bases and their scalars.
pub(crate) struct Terms<'a, P: Clone> {
    /// Each base is followed by its multiples.
    pub(crate) points: Cow<'a, [P]>,
    /// Points per base.
    pub(crate) multiples: usize,
    pub(crate) scalars: Cow<'a, [Signed]>,
}

impl<'a, P: Clone> Terms<'a, P> {
    pub(crate) fn borrowed(points: &'a [P], scalars: &'a [Signed]) -> Self {
        Self {
            points: points.into(),
            multiples: points.len() / scalars.len().max(1),
            scalars: scalars.into(),
        }
    }

    pub(crate) fn owned((points, scalars): (Vec<P>, Vec<Signed>)) -> Self {
        Self {
            points: points.into(),
            multiples: 1,
            scalars: scalars.into(),
        }
    }

    /// The number of terms that cost additions.
    pub(crate) fn non_zero(&self) -> usize {
        self.scalars
            .iter()
            .filter(|scalar| !scalar.is_zero())
            .count()
    }
}

/// One MSM in G1, as the prover computes it. The points are in blst's form.
pub fn msm_g1(points: Vec<G1>, scalars: &[Signed]) -> blst_p1 {
    standalone(points, scalars)
}

/// The same in G2.
pub fn msm_g2(points: Vec<G2>, scalars: &[Signed]) -> blst_p2 {
    standalone(points, scalars)
}

fn standalone<P: Curve>(mut points: Vec<P>, scalars: &[Signed]) -> P::Sum {
    let arithmetic = Arithmetic::detect();
    points
        .par_iter_mut()
        .for_each(|point| arithmetic.import(point));
    let windows = Windows::without_multiples::<P>(points.len());
    Msm::new(arithmetic, windows, 1).add(&[Terms::borrowed(&points, scalars)], &|_| {})
}

/// One MSM, between its parts.
pub(crate) struct Msm<P> {
    arithmetic: Arithmetic,
    windows: Windows,
    parts_left: usize,
    /// Each round's sets of buckets that are not reduced yet, and that no thread is using.
    kept: Vec<Mutex<Vec<BucketSet<P>>>>,
}

impl<P: Curve> Msm<P> {
    /// The caller must call [`Msm::add`] `parts` times, and sum the results.
    pub(crate) fn new(arithmetic: Arithmetic, windows: Windows, parts: usize) -> Self {
        Self {
            arithmetic,
            windows,
            parts_left: parts,
            kept: (0..windows.rounds).map(|_| Mutex::default()).collect(),
        }
    }

    /// Adds one part, whose points must be in the form of the arithmetic. Returns the sum of the buckets that are not kept for the
    /// next part. Calls `on_piece` after each piece with their total number.
    pub(crate) fn add(
        &mut self,
        terms: &[Terms<'_, P>],
        on_piece: &(dyn Fn(usize) + Sync),
    ) -> P::Sum {
        self.parts_left -= 1;
        let mut sums = self.fill(terms, on_piece);
        if self.parts_left == 0 {
            let rounds = (0..self.windows.rounds).into_par_iter().with_max_len(1);
            let sets = rounds.flat_map(|round| {
                take(&mut *self.kept(round))
                    .into_par_iter()
                    .map(move |set| (round, set))
            });
            sums.par_extend(sets.map(|(round, set)| (round, self.arithmetic.run(Reduction(set)))));
        }
        let mut total = P::infinity();
        for round in (0..self.windows.rounds).rev() {
            P::double(&mut total, self.windows.bits(round));
            for (_, sum) in sums.iter().filter(|(other, _)| *other == round) {
                P::add(&mut total, sum);
            }
        }
        total
    }

    /// Adds the terms to the buckets of all rounds. Returns the round and the sum of each set that it reduced.
    fn fill(
        &self,
        terms: &[Terms<'_, P>],
        on_piece: &(dyn Fn(usize) + Sync),
    ) -> Vec<(usize, P::Sum)> {
        let windows = &self.windows;
        let len: usize = terms.iter().map(|terms| terms.scalars.len()).sum();
        let piece = (len / PIECES).clamp(PIECE_MIN, PIECE_MAX);
        let pieces = terms.iter().flat_map(|terms| {
            let points = terms.points.chunks(piece * windows.multiples);
            points.zip(terms.scalars.chunks(piece))
        });
        let pieces: Vec<_> = pieces.collect();
        let additions = (len * windows.multiples).div_ceil(pieces.len().max(1));
        let rounds = Rounds::new(
            windows.rounds,
            pieces.len(),
            windows.reduction().div_ceil(additions.max(1)),
        );
        let run = |round| {
            let kept = self.kept(round).pop();
            let set = self.arithmetic.run(Round {
                windows,
                round,
                set: kept.unwrap_or_else(|| BucketSet::new(windows.buckets(round))),
                pieces: &mut from_fn(|| rounds.take(round)).map(|index| pieces[index]),
                on_piece: &|| on_piece(windows.rounds * pieces.len()),
            });
            Some((round, self.keep_or_reduce(round, set)?))
        };
        let threads = (0..rayon::current_num_threads())
            .into_par_iter()
            .with_max_len(1);
        threads
            .flat_map_iter(|_| from_fn(|| rounds.join()).filter_map(run))
            .collect()
    }

    /// Returns the set's sum, unless the set is kept for the next part.
    fn keep_or_reduce(&self, round: usize, set: BucketSet<P>) -> Option<P::Sum> {
        let mut kept = self.kept(round);
        if self.parts_left > 0
            && kept.len() < self.windows.sets_per_round(rayon::current_num_threads())
        {
            kept.push(set);
            return None;
        }
        drop(kept);
        Some(self.arithmetic.run(Reduction(set)))
    }

    fn kept(&self, round: usize) -> MutexGuard<'_, Vec<BucketSet<P>>> {
        self.kept[round]
            .lock()
            .expect("no thread panics under this lock")
    }
}

/// Distributes the pieces of all rounds.
struct Rounds {
    pieces: usize,
    /// A smaller share of a round would take less time than the helper's bucket reduction.
    share_min: usize,
    /// The next piece of each round.
    next: Vec<AtomicUsize>,
    /// The threads that have joined each round.
    threads: Mutex<Vec<usize>>,
}

impl Rounds {
    fn new(rounds: usize, pieces: usize, share_min: usize) -> Self {
        Self {
            pieces,
            share_min,
            next: (0..rounds).map(|_| AtomicUsize::new(0)).collect(),
            threads: Mutex::new(vec![0; rounds]),
        }
    }

    /// The round in which the calling thread gets the largest share, if any is worth joining.
    fn join(&self) -> Option<usize> {
        let mut threads = self
            .threads
            .lock()
            .expect("no thread panics under this lock");
        let left = |round: usize| self.pieces.saturating_sub(self.next[round].load(Relaxed));
        let share = |round: usize| left(round) / (threads[round] + 1);
        let round = (0..threads.len())
            .filter(|&round| threads[round] == 0 || share(round) >= self.share_min)
            .max_by_key(|&round| share(round))?;
        threads[round] += 1;
        Some(round)
    }

    fn take(&self, round: usize) -> Option<usize> {
        Some(self.next[round].fetch_add(1, Relaxed)).filter(|&index| index < self.pieces)
    }
}

/// Adds some of the terms to the buckets of one round.
struct Round<'a, 't, P> {
    windows: &'a Windows,
    round: usize,
    set: BucketSet<P>,
    pieces: &'a mut dyn Iterator<Item = (&'t [P], &'t [Signed])>,
    on_piece: &'a dyn Fn(),
}

impl<P: Affine> Kernel<P> for Round<'_, '_, P> {
    type Output = BucketSet<P>;

    unsafe fn run<L: Lanes<Point = P>>(self) -> BucketSet<P> {
        let windows = self.windows.of_round(self.round);
        let mut buckets = Buckets::<L>::new(self.set);
        for (points, scalars) in self.pieces {
            for (multiple, &window) in windows.iter().enumerate() {
                for (row, scalar) in points.chunks_exact(windows.len()).zip(scalars) {
                    buckets.add(&row[multiple], window.digit(scalar));
                }
            }
            (self.on_piece)();
        }
        buckets.into_set()
    }
}

/// Σ digit · base for the terms in one set of buckets.
struct Reduction<P>(BucketSet<P>);

impl<P: Affine> Kernel<P> for Reduction<P> {
    type Output = P::Sum;

    unsafe fn run<L: Lanes<Point = P>>(self) -> P::Sum {
        Buckets::<L>::new(self.0).weighted_sum()
    }
}

/// Adds up the bases of equal scalars. That costs one addition per term instead of one per window.
///
/// Returns one new term without multiples for each repeated scalar, and sets the scalars of the replaced terms to zero.
pub(crate) struct MergeEqual<'a, P> {
    /// Points and their scalars.
    pub(crate) runs: Vec<(&'a [P], &'a mut [Signed])>,
    /// Points per scalar.
    pub(crate) multiples: usize,
}

impl<P: Affine> Kernel<P> for MergeEqual<'_, P> {
    type Output = (Vec<P>, Vec<Signed>);

    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output {
        let scalars: Vec<_> = self.runs.iter().flat_map(|run| &*run.1).collect();
        let (groups, repeated) = group_equal(&scalars);
        let mut buckets = Buckets::<L>::new(BucketSet::new(repeated.len()));
        let runs = self.runs.into_iter();
        let terms =
            runs.flat_map(|(points, scalars)| points.iter().step_by(self.multiples).zip(scalars));
        for ((point, scalar), group) in terms.zip(groups) {
            if group != 0 {
                buckets.add(point, group);
                *scalar = Signed::default();
            }
        }
        let merged = buckets.into_points().zip(repeated);
        merged
            .filter_map(|(point, scalar)| Some((point?, scalar)))
            .unzip()
    }
}

/// Numbers the repeated non-zero scalars from 1. Returns each term's number (0 if it has none) and the repeated scalars.
fn group_equal(scalars: &[&Signed]) -> (Vec<i32>, Vec<Signed>) {
    // An open-addressing table of first indices. Nearly all values come from Poseidon, so they need no further hashing.
    let mut first_seen = vec![u32::MAX; (2 * scalars.len()).next_power_of_two()];
    let mask = first_seen.len() - 1;
    let mut groups = vec![0; scalars.len()];
    let mut repeated = Vec::new();
    for (index, &scalar) in scalars.iter().enumerate() {
        let mut slot = scalar.0[0] as usize & mask;
        while scalars
            .get(first_seen[slot] as usize)
            .is_some_and(|&other| other != scalar)
        {
            slot = (slot + 1) & mask;
        }
        let first = index.min(first_seen[slot] as usize);
        first_seen[slot] = first as u32;
        if first == index || scalar.is_zero() {
            continue;
        }
        if groups[first] == 0 {
            repeated.push(*scalar);
            groups[first] = repeated.len() as i32;
        }
        groups[index] = groups[first];
    }
    (groups, repeated)
}

#[cfg(test)]
mod tests {
    use blstrs::Scalar;
    use ff::{Field, PrimeField};

    use super::*;

    fn times_generator(scalar: Scalar) -> Option<G1> {
        let mut generator = G1::infinity();
        G1::add_point(
            &mut generator,
            &G1::from(unsafe { *blst::blst_p1_affine_generator() }),
        );
        G1::to_affine(&G1::multiply(&generator, &scalar.to_repr()))
    }

    /// Each term is the discrete logarithm of its base, and its scalar. Returns the number of merged terms.
    fn check(terms: &[(Scalar, Scalar)], windows: Windows, merge: bool) -> usize {
        let counts = Arithmetic::testable().map(|each| check_with(each, terms, windows, merge));
        counts.min().unwrap()
    }

    fn check_with(
        arithmetic: Arithmetic,
        terms: &[(Scalar, Scalar)],
        windows: Windows,
        merge: bool,
    ) -> usize {
        let power = |multiple| Scalar::from(2).pow_vartime([(multiple * windows.shift()) as u64]);
        let mut points: Vec<G1> = terms
            .iter()
            .flat_map(|(base, _)| (0..windows.multiples).map(move |i| base * power(i)))
            .map(|log| times_generator(log).unwrap())
            .collect();
        points.iter_mut().for_each(|point| arithmetic.import(point));
        let mut scalars: Vec<Signed> = terms.iter().map(|(_, scalar)| scalar.into()).collect();
        let merged = match merge {
            true => arithmetic.run(MergeEqual {
                runs: vec![(&points, &mut scalars)],
                multiples: 1,
            }),
            false => Default::default(),
        };
        let all = [(&points, &scalars), (&merged.0, &merged.1)];
        let all = all.map(|(points, scalars)| Terms::borrowed(points, scalars));
        let expected = terms
            .iter()
            .map(|(base, scalar)| base * scalar)
            .sum::<Scalar>();
        let sum = Msm::new(arithmetic, windows, 1).add(&all, &|_| {});
        assert_eq!(
            G1::to_affine(&sum),
            times_generator(expected),
            "{arithmetic:?}, {windows:?}"
        );
        // Each term comes twice, and the last part has none.
        let mut msm = Msm::new(arithmetic, windows, 4);
        let mut sum = G1::infinity();
        for part in [&all[..1], &all[..], &all[1..], &[]] {
            G1::add(&mut sum, &msm.add(part, &|_| {}));
        }
        assert_eq!(
            G1::to_affine(&sum),
            times_generator(expected.double()),
            "{arithmetic:?}, {windows:?} in parts"
        );
        merged.0.len()
    }

    /// The scalars are 1/1, 1/2, 1/3, …, of which 1/2 has the largest possible magnitude.
    fn terms(count: u64) -> Vec<(Scalar, Scalar)> {
        let term = |i| (Scalar::from(i * i), Scalar::from(i).invert().unwrap());
        (1..=count).map(term).collect()
    }

    #[test]
    fn sums_are_right_for_any_length_round_count_and_thread_count() {
        for (rounds, threads) in [(1, 2), (3, 64), (20, 1), (Windows::ROUNDS_MAX, 64)] {
            let pool = rayon::ThreadPoolBuilder::new()
                .num_threads(threads)
                .build()
                .unwrap();
            for count in [1, 2, 9, 200] {
                let windows = Windows::new(count as usize, 96, rounds, threads);
                pool.install(|| check(&terms(count), windows, false));
            }
        }
    }

    #[test]
    fn sums_are_right_for_the_windows_of_large_queries() {
        for threads in [1, 2, 16] {
            check(
                &terms(1500),
                Windows::new(11_000_000, 96, Windows::ROUNDS_MAX, threads),
                false,
            );
        }
    }

    #[test]
    fn threads_of_unequal_speed_finish_together_with_few_reductions() {
        let (count, pieces, threads) = (15, 600, 64);
        let rounds = Rounds::new(count, pieces, 6);
        let mut current: Vec<_> = (0..threads).map(|_| rounds.join()).collect();
        let (mut steps, mut taken) = (0, 0);
        while current.iter().any(Option::is_some) {
            steps += 1;
            // The first 16 threads run at half speed.
            for round in current.iter_mut().skip(16 * (steps % 2)) {
                match round.map(|round| rounds.take(round)) {
                    Some(Some(_)) => taken += 1,
                    Some(None) => *round = rounds.join(),
                    None => {}
                }
            }
        }
        assert_eq!(taken, count * pieces);
        assert!(steps * 56 < taken * 11 / 10, "{steps} steps");
        let reductions: usize = rounds.threads.into_inner().unwrap().iter().sum();
        assert!(reductions < 2 * threads, "{reductions} reductions");
    }

    #[test]
    fn the_bucket_reduction_doubles_a_lone_term() {
        for rounds in [1, Windows::ROUNDS_MAX] {
            check(
                &[(Scalar::ONE, Scalar::from(2))],
                Windows::at_least(37, rounds),
                false,
            );
        }
    }

    #[test]
    fn equal_scalars_keep_their_sum_when_bases_repeat_cancel_or_overflow_a_bucket() {
        let mut terms = terms(50);
        let (cancelled, doubled, frequent) = (terms[3], terms[4], terms[5].1);
        terms.extend([(-cancelled.0, cancelled.1), doubled]);
        terms.extend((1..5000).map(|base| (Scalar::from(base), frequent)));
        let windows = Windows::at_least(29, Windows::ROUNDS_MAX);
        assert_eq!(check(&terms, windows, true), 2);
        check(&terms, windows, false);
    }
}
