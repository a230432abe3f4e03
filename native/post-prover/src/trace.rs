//! Where one sector block writes its variables and rows.

use blstrs::Scalar;

use crate::Signed;

/// The private variables of a block, in the form that the MSMs take.
pub(crate) enum Variables<'a> {
    /// For the host.
    Signed(&'a mut [Signed]),
    /// For a card.
    Montgomery(&'a mut [Scalar]),
}

/// One block's part of each output vector. Writes to an empty vector are skipped.
pub(crate) struct Trace<'a> {
    a: &'a mut [Scalar],
    b: &'a mut [Scalar],
    c: &'a mut [Scalar],
    aux: Variables<'a>,
    inputs: &'a mut [Scalar],
    row: usize,
    variable: usize,
    input: usize,
}

impl<'a> Trace<'a> {
    pub(crate) fn new(
        a: &'a mut [Scalar],
        b: &'a mut [Scalar],
        c: &'a mut [Scalar],
        aux: Variables<'a>,
        inputs: &'a mut [Scalar],
    ) -> Self {
        Self {
            a,
            b,
            c,
            aux,
            inputs,
            row: 0,
            variable: 0,
            input: 0,
        }
    }

    #[inline]
    pub(crate) fn alloc(&mut self, value: &Scalar) {
        match &mut self.aux {
            Variables::Signed([]) | Variables::Montgomery([]) => {}
            Variables::Signed(values) => values[self.variable] = value.into(),
            Variables::Montgomery(values) => values[self.variable] = *value,
        }
        self.variable += 1;
    }

    #[inline]
    pub(crate) fn input(&mut self, value: &Scalar) {
        self.inputs[self.input] = *value;
        self.input += 1;
    }

    /// Values of the three linear combinations of the next constraint.
    #[inline]
    pub(crate) fn row(&mut self, a: &Scalar, b: &Scalar, c: &Scalar) {
        for (values, value) in [(&mut self.a, a), (&mut self.b, b), (&mut self.c, c)] {
            if !values.is_empty() {
                values[self.row] = *value;
            }
        }
        self.row += 1;
    }

    /// Panics unless everything was written: a gap would be a wrong proof.
    pub(crate) fn finish(self) {
        for values in [self.a, self.b, self.c] {
            assert!(
                values.is_empty() || self.row == values.len(),
                "rows of the block"
            );
        }
        let variables = match self.aux {
            Variables::Signed(values) => values.len(),
            Variables::Montgomery(values) => values.len(),
        };
        assert!(
            variables == 0 || self.variable == variables,
            "variables of the block"
        );
        assert_eq!(self.input, self.inputs.len(), "inputs of the block");
    }
}
