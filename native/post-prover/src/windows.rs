//! How an MSM cuts its scalars into signed digits.

use crate::scalar::SIGN;
use crate::schedule::sets_per_round;
use crate::{Memory, Signed};

/// Bits of a magnitude, plus one for the carry of signed digits.
const SCALAR_BITS: usize = 255;
/// Windows of 22 bits. Wider ones would need several times the memory.
const ROUNDS_MIN: usize = 12;
/// Windows of five bits.
const ROUNDS_MAX: usize = SCALAR_BITS.div_ceil(5);
/// The buckets may take this much in every memory mode. It fits into the 4.3 GB that the prover frees after the FFTs of a full
/// partition, beside one more chunk of points and its scalars.
const BUCKET_BYTES_LOW: usize = 2 << 30;
/// More threads need more sets of buckets. With this much for each thread, they can keep the widest windows.
const BUCKET_BYTES_PER_THREAD: usize = 384 << 20;
/// A third of what the node reserves for a full partition outside the `low` mode.
const BUCKET_BYTES_MAX: usize = 32 << 30;

/// The memory that all buckets of an MSM may take.
fn bucket_budget(memory: Memory, threads: usize) -> usize {
    match memory {
        Memory::Low => BUCKET_BYTES_LOW,
        Memory::Streaming | Memory::Resident => {
            (threads * BUCKET_BYTES_PER_THREAD).clamp(BUCKET_BYTES_LOW, BUCKET_BYTES_MAX)
        }
    }
}

/// A scalar is cut into one window per round. Widths differ by at most one bit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    pub(crate) rounds: usize,
}

impl Windows {
    /// Chooses the fastest windows whose buckets fit. Wider windows need fewer rounds, but each further bit doubles the buckets.
    pub fn new(terms: usize, point_bytes: usize, threads: usize, memory: Memory) -> Self {
        (ROUNDS_MIN..=ROUNDS_MAX)
            .map(|rounds| Self { rounds })
            .filter(|windows| {
                windows.all_buckets(threads) * point_bytes <= bucket_budget(memory, threads)
            })
            // Clearing a bucket and copying its first term take about half the time of an addition.
            .min_by_key(|windows| {
                windows.additions(terms, threads) + windows.all_buckets(threads) / 2
            })
            .expect("the narrowest windows fit")
    }

    /// The point additions of an MSM. Reducing a bucket takes two, but its first term takes none.
    pub fn additions(&self, terms: usize, threads: usize) -> usize {
        self.rounds * terms + self.all_buckets(threads)
    }

    /// The buckets in all sets of all rounds. They may exist at the same time.
    pub fn all_buckets(&self, threads: usize) -> usize {
        let one_set_each: usize = (0..self.rounds).map(|round| self.buckets(round)).sum();
        one_set_each * sets_per_round(self.rounds, threads)
    }

    pub(crate) fn bits(&self, round: usize) -> usize {
        self.start(round + 1) - self.start(round)
    }

    pub(crate) fn buckets(&self, round: usize) -> usize {
        1 << (self.bits(round) - 1)
    }

    fn start(&self, round: usize) -> usize {
        round * SCALAR_BITS / self.rounds
    }

    pub(crate) fn of_round(&self, round: usize) -> Window {
        let position = self.start(round);
        let byte = (position.saturating_sub(1) / 8).min(24);
        Window {
            byte,
            shift: position - 8 * byte,
            bits: self.bits(round),
        }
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
        for rounds in ROUNDS_MIN..=ROUNDS_MAX {
            let windows = Windows { rounds };
            for scalar in &scalars {
                let mut sum = Scalar::ZERO;
                for round in 0..rounds {
                    let digit = windows.of_round(round).digit(&scalar.into());
                    assert!(digit.unsigned_abs() as usize <= windows.buckets(round));
                    let term =
                        Scalar::from(u64::from(digit.unsigned_abs())) * power(windows.start(round));
                    sum += if digit < 0 { -term } else { term };
                }
                assert_eq!(sum, *scalar, "{windows:?}");
            }
        }
    }

    #[test]
    fn many_threads_keep_the_widest_windows_unless_memory_is_low() {
        let rounds =
            |memory| [2, 32, 64].map(|threads| Windows::new(1 << 27, 96, threads, memory).rounds);
        assert_eq!(rounds(Memory::Streaming), [12, 12, 12]);
        assert_eq!(rounds(Memory::Low), [12, 13, 14]);
    }

    #[test]
    fn the_buckets_of_a_full_partition_fit_into_each_memory_mode() {
        for (memory, limit) in [
            (Memory::Low, 2_200_000_000),
            (Memory::Streaming, 35_000_000_000),
        ] {
            for point_bytes in [96, 192] {
                for threads in 1..=512 {
                    let windows = Windows::new(1 << 27, point_bytes, threads, memory);
                    let bytes = windows.all_buckets(threads) * point_bytes;
                    assert!(
                        bytes < limit,
                        "{memory:?}, {threads} threads: {bytes} bytes"
                    );
                }
            }
        }
    }
}
