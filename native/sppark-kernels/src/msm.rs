//! The size of sppark's MSMs, and the call for operands on either side.

use std::ptr;

use blst::{blst_p1, blst_p2};
use post_prover::{Address, CardResult, Group};

use crate::ffi::{check, poster_msm};

const SCALAR_BITS: usize = 255;

/// A sum in blst's Jacobian form.
pub trait Sum: Default {
    const GROUP: Group;
}

impl Sum for blst_p1 {
    const GROUP: Group = Group::G1;
}

impl Sum for blst_p2 {
    const GROUP: Group = Group::G2;
}

/// sppark's own windows are narrow, so that it can copy one batch of terms while it sums another. With the operands on the card,
/// wider windows save additions.
fn window_bits(count: usize) -> u32 {
    count.ilog2().saturating_sub(6).clamp(10, 17)
}

/// What sppark allocates for an MSM whose operands are on the card.
pub fn working_bytes(group: Group, count: usize) -> usize {
    let bits = window_bits(count) as usize;
    let windows = SCALAR_BITS.div_ceil(bits);
    // A bucket has four coordinates and a counter.
    let bucket_bytes = size_of::<u32>()
        + match group {
            Group::G1 => 4 * 48,
            Group::G2 => 4 * 96,
        };
    // A term has a digit in each window, and four words for sorting.
    let term_bytes = (windows + 4) * size_of::<u32>();
    (windows << (bits - 1)) * bucket_bytes + count * term_bytes
}

/// Σ scalar · point.
///
/// # Safety
/// Unless they are on the card, the addresses must be those of `count` points and exponents in the host's memory.
pub unsafe fn msm<S: Sum>(
    points: Address,
    scalars: Address,
    count: usize,
    is_on_card: bool,
) -> CardResult<S> {
    let mut sum = S::default();
    // sppark's windows have eight bits less than the number of terms.
    let sized_for = match is_on_card {
        true => 1 << (window_bits(count) + 8),
        false => count,
    };
    let in_g2 = S::GROUP == Group::G2;
    let result = ptr::from_mut(&mut sum).cast();
    // SAFETY: `result` has the layout of sppark's Jacobian point in that group.
    check(unsafe { poster_msm(result, points, scalars, count, sized_for, in_g2, is_on_card) })?;
    Ok(sum)
}
