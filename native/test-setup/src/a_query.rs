//! Computes a block's A query, mostly from its B query.
//!
//! A Poseidon S-box multiplies plain variables. Two thirds of the A points are therefore a B point or the sum of two B points.

use std::collections::HashMap;

use blstrs::Scalar;
use ff::Field;
use post_prover::{FixedBase, G1, SetupPoint};

use crate::matrices::Matrices;

/// Where each point of the query comes from.
pub(crate) struct AQuery(Vec<Origin>);

enum Origin {
    /// An index into the B query.
    Copy(usize),
    /// Two indices into the B query.
    Sum(usize, usize),
    /// The index of a variable whose point needs a scalar multiplication.
    Multiply(usize),
}

impl AQuery {
    pub(crate) fn new(matrices: &Matrices) -> Self {
        let b_columns = matrices
            .aux
            .iter()
            .map(|[_, b, _]| b)
            .filter(|b| !b.is_empty());
        let b_of_row: HashMap<usize, usize> = b_columns
            .enumerate()
            .filter(|(_, b)| b.len() == 1 && b[0].1 == Scalar::ONE)
            .map(|(index, b)| (b[0].0, index))
            .collect();
        let find = |(row, coefficient): &(usize, Scalar)| {
            b_of_row
                .get(row)
                .copied()
                .filter(|_| *coefficient == Scalar::ONE)
        };
        let origins = matrices
            .aux
            .iter()
            .enumerate()
            .filter_map(
                |(variable, [a, _, _])| match a.iter().map(find).collect::<Vec<_>>()[..] {
                    [] => None,
                    [Some(index)] => Some(Origin::Copy(index)),
                    [Some(first), Some(second)] => Some(Origin::Sum(first, second)),
                    _ => Some(Origin::Multiply(variable)),
                },
            );
        Self(origins.collect())
    }

    /// `values` holds each variable's polynomials A, B and C at tau.
    pub(crate) fn points(
        &self,
        values: &[[Scalar; 3]],
        b: &[G1],
        table: &FixedBase<G1>,
    ) -> Vec<G1> {
        let (mut scalars, mut sums, mut addends) = (Vec::new(), Vec::new(), Vec::new());
        for origin in &self.0 {
            match *origin {
                Origin::Copy(_) => {}
                Origin::Sum(first, second) => {
                    sums.push(b[first]);
                    addends.push((&b[second], false));
                }
                Origin::Multiply(variable) => scalars.push(values[variable][0]),
            }
        }
        G1::add_each(&mut sums, addends.into_iter());
        let (mut sums, mut products) = (sums.into_iter(), table.multiply(&scalars).into_iter());
        let points = self.0.iter().filter_map(|origin| match *origin {
            Origin::Copy(index) => Some(b[index]),
            Origin::Sum(..) => sums.next(),
            Origin::Multiply(_) => products.next(),
        });
        points.collect()
    }
}
