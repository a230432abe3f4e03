//! Multi-scalar multiplication (MSM): Σ scalar · base by Pippenger's bucket method with signed digits.
//!
//! A task is one round over a range of the terms, so tasks are independent. A round is one window. With precomputed multiples of
//! the bases, several windows share a round and its bucket reduction.

use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::Range;

use blst::{blst_p1, blst_p2};
use rayon::prelude::*;

use crate::buckets::Buckets;
use crate::lanes::{Arithmetic, Curve, Kernel, Lanes};
use crate::windows::Windows;
use crate::{Affine, Signed, G1, G2};

/// Bases and their scalars.
pub(crate) struct Terms<'a, P: Clone> {
    /// Each base is followed by its multiples.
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
    let windows = Windows::without_multiples(points.len());
    msm(
        arithmetic,
        &windows,
        &[Terms::borrowed(&points, scalars)],
        &|| {},
    )
}

/// Sums all terms, whose points must be in the form of `arithmetic`. Calls `on_task` after each task.
pub(crate) fn msm<P: Curve>(
    arithmetic: Arithmetic,
    windows: &Windows,
    terms: &[Terms<'_, P>],
    on_task: &(dyn Fn() + Sync),
) -> P::Sum {
    let len: usize = terms.iter().map(|terms| terms.scalars.len()).sum();
    let run = |task: usize| {
        let (round, part) = (task / windows.parts, task % windows.parts);
        let range = len * part / windows.parts..len * (part + 1) / windows.parts;
        let sum = arithmetic.run(Round {
            windows,
            terms,
            round,
            range,
        });
        on_task();
        sum
    };
    let tasks = (0..windows.rounds * windows.parts).into_par_iter();
    let sums: Vec<P::Sum> = tasks.with_max_len(1).map(run).collect();
    let mut total = P::infinity();
    for round in sums.chunks(windows.parts).rev() {
        P::double(&mut total, windows.bits);
        round.iter().for_each(|sum| P::add(&mut total, sum));
    }
    total
}

/// Σ digit · base for one round and a range of the terms.
struct Round<'a, P: Clone> {
    windows: &'a Windows,
    terms: &'a [Terms<'a, P>],
    round: usize,
    range: Range<usize>,
}

impl<P: Affine> Kernel<P> for Round<'_, P> {
    type Output = P::Sum;

    #[inline(always)]
    unsafe fn run<L: Lanes<Point = P>>(self) -> P::Sum {
        let windows = self.windows;
        let multiples = windows.multiples();
        // The last multiple may cover fewer windows than there are rounds.
        let used = (windows.count - self.round).div_ceil(windows.rounds);
        let mut buckets = Buckets::<L>::new(windows.buckets());
        let mut start = 0;
        for terms in self.terms {
            let end = start + terms.scalars.len();
            let from = self.range.start.clamp(start, end) - start;
            let to = self.range.end.clamp(start, end) - start;
            let bases = terms.points[from * multiples..to * multiples].chunks_exact(multiples);
            for (base, scalar) in bases.zip(&terms.scalars[from..to]) {
                for (multiple, point) in base[..used].iter().enumerate() {
                    let window = self.round + multiple * windows.rounds;
                    buckets.add(point, windows.digit(scalar, window));
                }
            }
            start = end;
        }
        buckets.weighted_sum()
    }
}

/// Adds up the bases of equal scalars. That costs one addition per term instead of one per window.
///
/// Returns one new term for each repeated scalar, and sets the scalars of the replaced terms to zero.
pub(crate) struct MergeEqual<'a, P> {
    /// Without multiples.
    pub(crate) points: &'a [P],
    pub(crate) scalars: &'a mut [Signed],
}

impl<P: Affine> Kernel<P> for MergeEqual<'_, P> {
    type Output = (Vec<P>, Vec<Signed>);

    #[inline(always)]
    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output {
        let (groups, repeated) = group_equal(self.scalars);
        let mut buckets = Buckets::<L>::new(repeated.len());
        for ((point, scalar), group) in self.points.iter().zip(self.scalars).zip(groups) {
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
fn group_equal(scalars: &[Signed]) -> (Vec<i32>, Vec<Signed>) {
    let mut first_seen = HashMap::with_capacity(scalars.len());
    let mut groups = vec![0; scalars.len()];
    let mut repeated = Vec::new();
    for (index, scalar) in scalars.iter().enumerate() {
        let first = *first_seen.entry(scalar).or_insert(index);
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
        let arithmetic = Arithmetic::detect();
        let power = |multiple| Scalar::from(2).pow_vartime([(multiple * windows.shift()) as u64]);
        let mut points: Vec<G1> = terms
            .iter()
            .flat_map(|(base, _)| (0..windows.multiples()).map(move |i| base * power(i)))
            .map(|log| times_generator(log).unwrap())
            .collect();
        points.iter_mut().for_each(|point| arithmetic.import(point));
        let mut scalars: Vec<Signed> = terms.iter().map(|(_, scalar)| scalar.into()).collect();
        let merged = match merge {
            true => arithmetic.run(MergeEqual {
                points: &points,
                scalars: &mut scalars,
            }),
            false => Default::default(),
        };
        let all = [(&points, &scalars), (&merged.0, &merged.1)];
        let all = all.map(|(points, scalars)| Terms::borrowed(points, scalars));
        let sum = msm(arithmetic, &windows, &all, &|| {});
        let expected = terms.iter().map(|(base, scalar)| base * scalar).sum();
        assert_eq!(
            G1::to_affine(&sum),
            times_generator(expected),
            "{windows:?}"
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
            for count in [1, 2, 9, 200] {
                check(
                    &terms(count),
                    Windows::new(count as usize, rounds, threads),
                    false,
                );
            }
        }
    }

    #[test]
    fn sums_are_right_for_the_windows_of_large_chunks() {
        for threads in [1, 2, 16] {
            check(
                &terms(1500),
                Windows::new(11_000_000, Windows::ROUNDS_MAX, threads),
                false,
            );
        }
    }

    #[test]
    fn the_bucket_reduction_doubles_a_lone_term() {
        for rounds in [1, Windows::ROUNDS_MAX] {
            check(
                &[(Scalar::ONE, Scalar::from(2))],
                Windows::of_width(7, rounds),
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
        let windows = Windows::of_width(9, Windows::ROUNDS_MAX);
        assert_eq!(check(&terms, windows, true), 2);
        check(&terms, windows, false);
    }
}
