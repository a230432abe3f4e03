//! Field arithmetic on many elements side by side, with the floating-point multiplier of AVX2 or AVX-512.
//!
//! Points stay in blst's form. A stored coordinate is below 2p, and it is fully reduced but for a chance of 2^-40.
//!
//! Both widths compile the same four files, because a target feature cannot depend on a type parameter. The module of a width gives them:
//!
//! - `WIDTH`, the number of doubles in a vector, and the instructions under common names;
//! - `with_features!`, which enables the instructions in a function, and `with_operands!`, which places the operands of assembly;
//! - `reduced_product`, in as many passes as its registers need;
//! - `load_blocks` and `store_blocks`, which move one block of 128 bits for every second lane from `first` on.

#![allow(clippy::duplicate_mod)]

#[cfg(target_arch = "x86_64")]
pub(crate) mod avx2;
#[cfg(target_arch = "x86_64")]
pub(crate) mod avx512;

#[cfg(not(target_arch = "x86_64"))]
pub(crate) use crate::plain::{unavailable as avx2, unavailable as avx512};
