//! How an MSM cuts its scalars into signed digits.

use crate::scalar::SIGN;
use crate::Signed;

/// Bits of a magnitude, plus one for the carry of signed digits.
const SCALAR_BITS: usize = 255;
/// Windows of 22 bits. The buckets of wider ones exceed [`BUCKET_BYTES_MAX`].
const COUNT_MIN: usize = 12;
/// Buckets that each thread may have however few the terms are.
const BUCKETS_FREE: usize = 1 << 16;
/// Memory for all buckets of an MSM, if each set has the mean size. Larger sets can add a third, which still fits into the 4.3 GB
/// that the prover frees after the FFTs of a full partition.
const BUCKET_BYTES_MAX: usize = 2 << 30;

/// A scalar is cut into one part per multiple of its base, and each part into one window per round. Widths differ by at most one bit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Windows {
    /// Points per base, including the base itself.
    pub(crate) multiples: usize,
    pub(crate) rounds: usize,
}

impl Windows {
    /// With this many rounds, windows have five bits and need no multiples.
    pub(crate) const ROUNDS_MAX: usize = SCALAR_BITS.div_ceil(5);

    /// Chooses the fastest layout with at most `rounds` rounds. Wide windows may have one bucket in use per base.
    pub(crate) fn new(terms: usize, point_bytes: usize, rounds: usize, threads: usize) -> Self {
        let cost = |windows: &Self| {
            // Every round and every thread needs a reduction. If they do not divide evenly, some threads also help in another round.
            let (fewer, more) = (windows.rounds.min(threads), windows.rounds.max(threads));
            let reductions = more + if more % fewer == 0 { 0 } else { fewer };
            windows.rounds * windows.multiples * terms + reductions * windows.reduction()
        };
        (COUNT_MIN..=Self::ROUNDS_MAX)
            .map(|count| Self::at_least(count, rounds))
            .filter(|windows| windows.buckets_max() <= BUCKETS_FREE.max(terms / threads))
            .filter(|windows| windows.buckets_held(threads) * point_bytes <= BUCKET_BYTES_MAX)
            .min_by_key(cost)
            .expect("there is a layout")
    }

    /// The fastest layout for plain bases on this process's threads.
    pub(crate) fn without_multiples<P>(terms: usize) -> Self {
        Self::new(
            terms,
            size_of::<P>(),
            Self::ROUNDS_MAX,
            rayon::current_num_threads(),
        )
    }

    /// The layout with the fewest multiples that has `count` windows or more.
    pub(crate) fn at_least(count: usize, rounds_max: usize) -> Self {
        let multiples = count.div_ceil(rounds_max);
        Self {
            multiples,
            rounds: count.div_ceil(multiples),
        }
    }

    /// The mean cost of one set of buckets, in additions. The reduction takes two per bucket, but a bucket's first term is nearly free.
    pub(crate) fn reduction(&self) -> usize {
        3 * self.buckets_mean() / 2
    }

    /// The sets of buckets that a round keeps between the parts of an MSM: enough for all threads to work.
    pub(crate) fn sets_per_round(&self, threads: usize) -> usize {
        threads.div_ceil(self.rounds)
    }

    /// The most buckets that exist at once. Each thread may hold one set beside those that are kept.
    fn buckets_held(&self, threads: usize) -> usize {
        (self.rounds * self.sets_per_round(threads) + threads) * self.buckets_mean()
    }

    fn buckets_mean(&self) -> usize {
        (0..self.rounds)
            .map(|round| self.buckets(round))
            .sum::<usize>()
            / self.rounds
    }

    /// log2 of the ratio between consecutive multiples.
    pub(crate) fn shift(&self) -> usize {
        SCALAR_BITS.div_ceil(self.multiples)
    }

    pub(crate) fn bits(&self, round: usize) -> usize {
        self.start(round + 1) - self.start(round)
    }

    pub(crate) fn buckets(&self, round: usize) -> usize {
        1 << (self.bits(round) - 1)
    }

    /// The last round has the widest windows.
    fn buckets_max(&self) -> usize {
        self.buckets(self.rounds - 1)
    }

    fn start(&self, round: usize) -> usize {
        round * self.shift() / self.rounds
    }

    /// The windows of a round, one for each multiple.
    pub(crate) fn of_round(&self, round: usize) -> Vec<Window> {
        let window = |multiple| {
            let position = SCALAR_BITS.min(multiple * self.shift() + self.start(round));
            let byte = (position.saturating_sub(1) / 8).min(24);
            Window {
                byte,
                shift: position - 8 * byte,
                bits: self.bits(round),
            }
        };
        (0..self.multiples).map(window).collect()
    }
}

/// Where one digit is, relative to the eight bytes that contain it.
#[derive(Clone, Copy)]
pub(crate) struct Window {
    byte: usize,
    shift: usize,
    bits: usize,
}

impl Window {
    /// The signed digit in Booth's encoding, which needs only the window and the bit below it. Its magnitude is at most 2^(bits - 1).
    #[inline(always)]
    pub(crate) fn digit(&self, scalar: &Signed) -> i32 {
        const { assert!(cfg!(target_endian = "little")) };
        // SAFETY: `byte` is at most 24, and a scalar has 32 bytes.
        let word = unsafe { scalar.0.as_ptr().byte_add(self.byte).read_unaligned() };
        // The left shift drops the sign, and gives the first window a zero below it.
        let raw = (word << 1 >> self.shift) as i32 & ((2 << self.bits) - 1);
        let digit = ((raw + 1) >> 1) - (raw & (1 << self.bits));
        match scalar.0[3] & SIGN {
            0 => digit,
            _ => -digit,
        }
    }
}

#[cfg(test)]
mod tests {
    use blstrs::Scalar;
    use ff::Field;

    use super::*;

    #[test]
    fn the_digits_of_every_layout_add_up_to_the_scalar() {
        let half = Scalar::from(2).invert().unwrap();
        let power = |bits: usize| Scalar::from(2).pow_vartime([bits as u64]);
        let third = Scalar::from(3).invert().unwrap();
        let scalars = [
            Scalar::ZERO,
            -Scalar::ONE,
            half,
            -half,
            third,
            power(253) - Scalar::ONE,
        ];
        for count in COUNT_MIN..=Windows::ROUNDS_MAX {
            for rounds in [1, 2, 7, Windows::ROUNDS_MAX] {
                let windows = Windows::at_least(count, rounds);
                let mut sums = [Scalar::ZERO; 6];
                for round in 0..windows.rounds {
                    for (multiple, window) in windows.of_round(round).iter().enumerate() {
                        let weight = power(multiple * windows.shift() + windows.start(round));
                        for (sum, scalar) in sums.iter_mut().zip(&scalars) {
                            let digit = window.digit(&scalar.into());
                            assert!(digit.unsigned_abs() as usize <= windows.buckets(round));
                            let term = Scalar::from(u64::from(digit.unsigned_abs())) * weight;
                            *sum += if digit < 0 { -term } else { term };
                        }
                    }
                }
                assert_eq!(sums, scalars, "{windows:?}");
            }
        }
    }

    #[test]
    fn a_full_partition_gets_wide_windows_whose_buckets_fit_beside_one_vector() {
        let windows =
            |point_bytes, threads| Windows::new(1 << 27, point_bytes, Windows::ROUNDS_MAX, threads);
        assert_eq!(
            [2, 16, 64].map(|threads| windows(96, threads).rounds),
            [12, 13, 14]
        );
        for (point_bytes, threads) in [96, 192]
            .into_iter()
            .flat_map(|bytes| (1..=512).map(move |n| (bytes, n)))
        {
            let windows = windows(point_bytes, threads);
            let kept: usize = (0..windows.rounds)
                .map(|round| windows.buckets(round) * windows.sets_per_round(threads))
                .sum();
            let bytes = (kept + threads * windows.buckets_max()) * point_bytes;
            assert!(bytes < 3_000_000_000, "{threads} threads: {bytes} bytes");
        }
    }
}
