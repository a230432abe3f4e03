//! Multi-scalar multiplication (MSM): Σ scalar · base by Pippenger's bucket method with signed digits.
//!
//! A round adds one window of every scalar to its buckets. The threads share the rounds as [`Schedule`] describes.
//!
//! The terms arrive in parts, and the buckets stay filled from one part to the next. So a large MSM pays for its bucket reductions
//! once, and can use wider windows than one part could. A small MSM has only one part, and frees the buckets of its rounds as it goes.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::{Mutex, MutexGuard};

use blst::{blst_p1, blst_p2};
use rayon::prelude::*;

use crate::arithmetic::{Arithmetic, Curve};
use crate::bucket_set::BucketSet;
use crate::buckets::Buckets;
use crate::lanes::{Kernel, Lanes};
use crate::schedule::Schedule;
use crate::windows::{Window, Windows};
use crate::{Affine, G1, G2, Memory, Signed};

/// Terms between two reports of progress. The longest piece lasts a few milliseconds, so a pause waits only for reductions.
const PIECE_MIN: usize = 64;
const PIECE_MAX: usize = 1 << 14;
/// Pieces per round, within those limits.
const PIECES: usize = 256;

/// Bases and their scalars.
pub(crate) struct Terms<'a, P: Clone> {
    pub(crate) points: Cow<'a, [P]>,
    pub(crate) scalars: Cow<'a, [Signed]>,
}

impl<'a, P: Clone> Terms<'a, P> {
    pub(crate) fn borrowed(points: &'a [P], scalars: &'a [Signed]) -> Self {
        Self {
            points: points.into(),
            scalars: scalars.into(),
        }
    }

    pub(crate) fn owned((points, scalars): (Vec<P>, Vec<Signed>)) -> Self {
        Self {
            points: points.into(),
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
    let threads = rayon::current_num_threads();
    let windows = Windows::new(points.len(), size_of::<P>(), threads, Memory::default());
    let mut msm = Msm::new(arithmetic, windows, 1);
    msm.add(&[Terms::borrowed(&points, scalars)], &|_| {});
    msm.sum(&|| {})
}

/// One MSM, between its parts.
pub(crate) struct Msm<P: Affine> {
    arithmetic: Arithmetic,
    windows: Windows,
    parts_left: usize,
    /// Each round's sets of buckets that no thread is using. A set is allocated when it is first needed.
    free_sets: Vec<Mutex<Vec<BucketSet<P>>>>,
    /// Each round's sum of the sets that are reduced.
    sums: Mutex<Vec<P::Sum>>,
}

impl<P: Curve> Msm<P> {
    pub(crate) fn new(arithmetic: Arithmetic, windows: Windows, parts: usize) -> Self {
        Self {
            arithmetic,
            windows,
            parts_left: parts,
            free_sets: (0..windows.rounds).map(|_| Mutex::default()).collect(),
            sums: Mutex::new(vec![P::infinity(); windows.rounds]),
        }
    }

    /// Adds one part, whose points must be in the form of the arithmetic. Calls `on_piece` after each piece with their total number.
    pub(crate) fn add(&mut self, terms: &[Terms<'_, P>], on_piece: &(dyn Fn(usize) + Sync)) {
        self.parts_left -= 1;
        let windows = self.windows;
        let len: usize = terms.iter().map(|terms| terms.scalars.len()).sum();
        let piece = (len / PIECES).clamp(PIECE_MIN, PIECE_MAX);
        let pieces: Vec<_> = terms
            .iter()
            .flat_map(|terms| terms.points.chunks(piece).zip(terms.scalars.chunks(piece)))
            .collect();
        let threads = rayon::current_num_threads();
        let schedule = Mutex::new(Schedule::new(windows.rounds, pieces.len(), piece, threads));
        (0..threads).into_par_iter().with_max_len(1).for_each(|_| {
            let mut next = lock(&schedule).next(None);
            while let Some(turn) = next {
                let free_sets = &self.free_sets[turn.round];
                let set = lock(free_sets).pop();
                let set = self.arithmetic.run(Fill {
                    window: windows.of_round(turn.round),
                    set: set.unwrap_or_else(|| BucketSet::new(windows.buckets(turn.round))),
                    pieces: &pieces[turn.pieces.clone()],
                    on_piece: &|| on_piece(windows.rounds * pieces.len()),
                });
                let is_whole_round = turn.pieces.len() == pieces.len();
                if is_whole_round && self.parts_left == 0 {
                    self.reduce(turn.round, set);
                } else {
                    lock(free_sets).push(set);
                }
                next = lock(&schedule).next(Some(turn));
            }
        });
    }

    /// Reduces the remaining buckets, and returns the sum of all parts. Calls `on_set` after each set of buckets.
    pub(crate) fn sum(self, on_set: &(dyn Fn() + Sync)) -> P::Sum {
        let mut sets = Vec::new();
        for (round, free_sets) in self.free_sets.iter().enumerate() {
            sets.extend(lock(free_sets).drain(..).map(|set| (round, set)));
        }
        // The largest sets go first, so that the last thread does not start one when the others are done.
        sets.sort_by_key(|(_, set)| Reverse(set.count));
        sets.into_iter().par_bridge().for_each(|(round, set)| {
            self.reduce(round, set);
            on_set();
        });
        let mut total = P::infinity();
        for (round, sum) in lock(&self.sums).iter().enumerate().rev() {
            P::double(&mut total, self.windows.bits(round));
            P::add(&mut total, sum);
        }
        total
    }

    fn reduce(&self, round: usize, set: BucketSet<P>) {
        let sum = self.arithmetic.run(Reduction(set));
        P::add(&mut lock(&self.sums)[round], &sum);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no thread panics under this lock")
}

/// Adds some of the terms to one set of a round's buckets.
struct Fill<'a, P> {
    window: Window,
    set: BucketSet<P>,
    pieces: &'a [(&'a [P], &'a [Signed])],
    on_piece: &'a dyn Fn(),
}

impl<P: Affine> Kernel<P> for Fill<'_, P> {
    type Output = BucketSet<P>;

    unsafe fn run<L: Lanes<Point = P>>(self) -> BucketSet<P> {
        let window = self.window;
        let mut buckets = Buckets::<L>::new(self.set);
        for &(points, scalars) in self.pieces {
            for (point, scalar) in points.iter().zip(scalars) {
                buckets.add(point, window.digit(scalar));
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
/// Returns one new term for each repeated scalar, and sets the scalars of the replaced terms to zero.
pub(crate) struct MergeEqual<'a, P> {
    /// Points and their scalars.
    pub(crate) runs: Vec<(&'a [P], &'a mut [Signed])>,
}

impl<P: Affine> Kernel<P> for MergeEqual<'_, P> {
    type Output = (Vec<P>, Vec<Signed>);

    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output {
        let scalars: Vec<_> = self.runs.iter().flat_map(|run| &*run.1).collect();
        let (groups, repeated) = group_equal(&scalars);
        let mut buckets = Buckets::<L>::new(BucketSet::new(repeated.len()));
        let runs = self.runs.into_iter();
        let terms = runs.flat_map(|(points, scalars)| points.iter().zip(scalars));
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
        let mut points: Vec<G1> = terms
            .iter()
            .map(|(log, _)| times_generator(*log).unwrap())
            .collect();
        points.iter_mut().for_each(|point| arithmetic.import(point));
        let mut scalars: Vec<Signed> = terms.iter().map(|(_, scalar)| scalar.into()).collect();
        let merged = match merge {
            true => arithmetic.run(MergeEqual {
                runs: vec![(&points, &mut scalars)],
            }),
            false => Default::default(),
        };
        let all = [(&points, &scalars), (&merged.0, &merged.1)];
        let all = all.map(|(points, scalars)| Terms::borrowed(points, scalars));
        let expected = terms
            .iter()
            .map(|(base, scalar)| base * scalar)
            .sum::<Scalar>();
        let mut msm = Msm::new(arithmetic, windows, 1);
        msm.add(&all, &|_| {});
        assert_eq!(
            G1::to_affine(&msm.sum(&|| {})),
            times_generator(expected),
            "{arithmetic:?}, {windows:?}"
        );
        // Each term comes twice, and the last part has none.
        let mut msm = Msm::new(arithmetic, windows, 4);
        for part in [&all[..1], &all[..], &all[1..], &[]] {
            msm.add(part, &|_| {});
        }
        assert_eq!(
            G1::to_affine(&msm.sum(&|| {})),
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
        for (rounds, threads) in [(20, 1), (29, 2), (29, 64), (51, 64)] {
            let pool = rayon::ThreadPoolBuilder::new()
                .num_threads(threads)
                .build()
                .unwrap();
            for count in [1, 2, 9, 200] {
                let windows = Windows { rounds };
                pool.install(|| check(&terms(count), windows, false));
            }
        }
    }

    #[test]
    fn sums_are_right_for_the_windows_of_large_queries() {
        let windows = Windows::new(11_000_000, 96, 2, Memory::Streaming);
        check(&terms(1500), windows, false);
    }

    #[test]
    fn two_threads_keep_the_buckets_of_few_rounds_in_an_msm_of_one_part() {
        let points = vec![times_generator(Scalar::ONE).unwrap(); 1000];
        let scalars = vec![Signed::from(&Scalar::ONE); 1000];
        let pool = rayon::ThreadPoolBuilder::new()
            .num_threads(2)
            .build()
            .unwrap();
        let kept_sets = |parts| {
            let mut msm = Msm::new(Arithmetic::Plain, Windows { rounds: 20 }, parts);
            pool.install(|| msm.add(&[Terms::borrowed(&points, &scalars)], &|_| {}));
            msm.free_sets
                .iter()
                .map(|sets| lock(sets).len())
                .sum::<usize>()
        };
        assert_eq!(kept_sets(1), 3);
        assert_eq!(kept_sets(2), 20);
    }

    #[test]
    fn the_bucket_reduction_doubles_a_lone_term() {
        check(
            &[(Scalar::ONE, Scalar::from(2))],
            Windows { rounds: 37 },
            false,
        );
    }

    #[test]
    fn equal_scalars_keep_their_sum_when_bases_repeat_cancel_or_overflow_a_bucket() {
        let mut terms = terms(50);
        let (cancelled, doubled, frequent) = (terms[3], terms[4], terms[5].1);
        terms.extend([(-cancelled.0, cancelled.1), doubled]);
        terms.extend((1..5000).map(|base| (Scalar::from(base), frequent)));
        let windows = Windows { rounds: 29 };
        assert_eq!(check(&terms, windows, true), 2);
        check(&terms, windows, false);
    }
}
