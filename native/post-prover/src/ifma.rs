//! Field arithmetic on sixteen elements side by side with AVX-512 IFMA.
//!
//! Base field elements are eight limbs of 52 bits in Montgomery form with the factor 2^416. The modulus has 381 bits, so a product of
//! factors below 2^16 p stays below 1.01 p without a final subtraction, and sums need reduction only before they are stored. Stored
//! points are packed into the six words that blst uses, with both coordinates below 2p.
//!
//! Vector code must be inlined into a function that enables the instructions, or each intrinsic becomes a call. A closure is a function
//! of its own, so closures compute only addresses. `npm test -- native` checks the binary.
//!
//! `hardware` and `model` compile the same four files, with the CPU's instructions and with a scalar model of them.

#![allow(clippy::duplicate_mod)]

mod form;
#[cfg(target_arch = "x86_64")]
pub(crate) mod hardware;
#[cfg(target_arch = "x86_64")]
pub(crate) mod model;

pub(crate) use form::{export, import};

#[cfg(not(target_arch = "x86_64"))]
pub(crate) use crate::plain::{unavailable as hardware, unavailable as model};
