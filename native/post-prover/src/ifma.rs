//! Field arithmetic on eight elements side by side with AVX-512 IFMA.
//!
//! Base field elements are eight limbs of 52 bits in Montgomery form with the factor 2^416. The modulus has 381 bits, so a product of
//! factors below 2^16 p stays below 1.01 p without a final subtraction, and sums need reduction only before they are stored. Stored
//! points are packed into the six words that blst uses, with x reduced (but for a chance of 2^-33) and y below 2p.
//!
//! Vector code must be inlined into a function that enables the instructions, or each intrinsic becomes a call. A closure is a function
//! of its own, so this code uses loops. `npm test -- native` checks the binary.

#[cfg(target_arch = "x86_64")]
mod eight;
mod form;
#[cfg(target_arch = "x86_64")]
#[cfg_attr(feature = "ifma-model", path = "ifma/model.rs")]
mod intrinsics;
#[cfg(target_arch = "x86_64")]
mod packing;
#[cfg(target_arch = "x86_64")]
mod points;
#[cfg(target_arch = "x86_64")]
mod scalars;

pub(crate) use form::{export, import};
#[cfg(target_arch = "x86_64")]
pub(crate) use {points::IfmaG1, points::IfmaG2, scalars::IfmaScalars};

#[cfg(not(target_arch = "x86_64"))]
pub(crate) use crate::plain::{PlainG1 as IfmaG1, PlainG2 as IfmaG2, PlainScalars as IfmaScalars};

/// Whether this processor has the instructions, or the build has their model.
pub(crate) fn is_available() -> bool {
    #[cfg(target_arch = "x86_64")]
    return cfg!(feature = "ifma-model")
        || is_x86_feature_detected!("avx512f") && is_x86_feature_detected!("avx512ifma");
    #[cfg(not(target_arch = "x86_64"))]
    false
}
