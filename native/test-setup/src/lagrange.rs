//! The Lagrange basis of the FFT domain, evaluated at tau without an FFT.
//!
//! In a domain of size n with generator w, L_i(tau) = (tau^n - 1) / n / (tau w^-i - 1).

use std::iter::successors;

use blstrs::Scalar;
use ff::{BatchInvert, Field, PrimeField};

use crate::secrets::inverse;

pub(crate) struct Lagrange {
    tau: Scalar,
    /// w^-1.
    step: Scalar,
    /// tau^n - 1.
    pub(crate) vanishing: Scalar,
    /// (tau^n - 1) / n.
    scale: Scalar,
}

impl Lagrange {
    pub(crate) fn new(tau: Scalar, log_domain: u32) -> Self {
        let size = 1u64 << log_domain;
        let vanishing = tau.pow_vartime([size]) - Scalar::ONE;
        Self {
            tau,
            step: inverse(Scalar::ROOT_OF_UNITY).pow_vartime([1u64 << (Scalar::S - log_domain)]),
            vanishing,
            scale: vanishing * inverse(Scalar::from(size)),
        }
    }

    /// The values of `count` consecutive rows.
    pub(crate) fn range(&self, first: usize, count: usize) -> Vec<Scalar> {
        let mut values: Vec<_> = self.denominators(first, 1).take(count).collect();
        values.iter_mut().batch_invert();
        values.iter().map(|value| value * self.scale).collect()
    }

    /// The value of one row.
    pub(crate) fn at(&self, row: usize) -> Scalar {
        self.sum(row, 1, 1)
    }

    /// The sum over `count` rows that lie `stride` apart.
    pub(crate) fn sum(&self, first: usize, stride: usize, count: usize) -> Scalar {
        let (mut numerator, mut denominator) = (Scalar::ZERO, Scalar::ONE);
        for next in self.denominators(first, stride).take(count) {
            numerator *= &next;
            numerator += &denominator;
            denominator *= &next;
        }
        self.scale * numerator * inverse(denominator)
    }

    fn denominators(&self, first: usize, stride: usize) -> impl Iterator<Item = Scalar> {
        let start = self.tau * self.step.pow_vartime([first as u64]);
        let step = self.step.pow_vartime([stride as u64]);
        successors(Some(start), move |x| Some(x * step)).map(|x| x - Scalar::ONE)
    }
}
