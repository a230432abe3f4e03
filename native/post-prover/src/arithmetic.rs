//! The choice between the implementations of field arithmetic.

use blstrs::Scalar;

use crate::buffer::Pod;
use crate::fft::{self, Fft};
use crate::fma::{avx2, avx512};
use crate::group::{Affine, G1, G2};
use crate::ifma;
use crate::lanes::{Kernel, LANES_MAX, Lanes};
use crate::plain::{PlainG1, PlainG2, PlainScalars};

/// The instruction set for field arithmetic. It determines the Montgomery form of the points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arithmetic {
    /// blst, on any CPU.
    Plain,
    /// Eight lanes with AVX2 and FMA. Points have blst's form.
    Avx2,
    /// The same code with the sixteen lanes of AVX-512.
    Avx512,
    /// Sixteen lanes with AVX-512 IFMA.
    Ifma,
    /// The code of `Ifma` with a slow model of its instructions. Only tests ask for it.
    IfmaModel,
}

impl Arithmetic {
    /// The fastest that this CPU supports.
    pub fn detect() -> Self {
        Self::available().last().expect("blst runs on any CPU")
    }

    /// Those that this CPU supports, from the slowest to the fastest.
    pub fn available() -> impl Iterator<Item = Self> {
        Self::testable().filter(|&arithmetic| arithmetic != Self::IfmaModel)
    }

    /// The available ones, and then the model of IFMA.
    pub fn testable() -> impl Iterator<Item = Self> {
        let all = [
            Self::Plain,
            Self::Avx2,
            Self::Avx512,
            Self::Ifma,
            Self::IfmaModel,
        ];
        all.into_iter()
            .filter(|arithmetic| arithmetic.is_available())
    }

    /// The name that operators see.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "blst",
            Self::Avx2 => "avx2",
            Self::Avx512 => "avx512",
            Self::Ifma => "ifma",
            Self::IfmaModel => "ifma-model",
        }
    }

    fn is_available(self) -> bool {
        match self {
            Self::Plain => true,
            Self::Avx2 => avx2::is_available(),
            Self::Avx512 => avx512::is_available(),
            Self::Ifma => ifma::hardware::is_available(),
            Self::IfmaModel => ifma::model::is_available(),
        }
    }

    /// Whether points have the Montgomery factor of IFMA instead of blst's.
    pub(crate) fn has_ifma_form(self) -> bool {
        matches!(self, Self::Ifma | Self::IfmaModel)
    }

    /// Converts a point from blst's form to the form of this arithmetic.
    pub(crate) fn import<P: Affine>(self, point: &mut P) {
        if self.has_ifma_form() {
            point.elements().iter_mut().for_each(ifma::import);
        }
    }

    /// The reverse of [`Arithmetic::import`].
    pub(crate) fn export<P: Affine>(self, point: &mut P) {
        if self.has_ifma_form() {
            point.elements().iter_mut().for_each(ifma::export);
        }
    }

    /// Runs a kernel whose points are in the form of this arithmetic.
    pub(crate) fn run<P: Curve, K: Kernel<P>>(self, kernel: K) -> K::Output {
        assert!(self.is_available());
        // SAFETY: the CPU supports the instructions.
        unsafe {
            match self {
                Self::Plain => kernel.run::<P::Plain>(),
                Self::Avx2 => kernel.run::<P::Avx2>(),
                Self::Avx512 => kernel.run::<P::Avx512>(),
                Self::Ifma => kernel.run::<P::Ifma>(),
                Self::IfmaModel => kernel.run::<P::IfmaModel>(),
            }
        }
    }

    /// Transforms in place. `advance` receives finished work, in elements times layers.
    pub(crate) fn fft(self, values: &mut [Scalar], kind: Fft, advance: &(dyn Fn(usize) + Sync)) {
        assert!(self.is_available());
        // SAFETY: the CPU supports the instructions.
        unsafe {
            match self {
                Self::Plain => fft::transform::<PlainScalars>(values, kind, advance),
                Self::Avx2 => fft::transform::<avx2::Scalars>(values, kind, advance),
                _ if values.len() < LANES_MAX * LANES_MAX => Self::Plain.fft(values, kind, advance),
                Self::Avx512 => fft::transform::<avx512::Scalars>(values, kind, advance),
                Self::Ifma => fft::transform::<ifma::hardware::Scalars>(values, kind, advance),
                Self::IfmaModel => fft::transform::<ifma::model::Scalars>(values, kind, advance),
            }
        }
    }
}

/// A group with its implementation for each arithmetic.
pub(crate) trait Curve: Affine + Pod {
    type Plain: Lanes<Point = Self>;
    type Avx2: Lanes<Point = Self>;
    type Avx512: Lanes<Point = Self>;
    type Ifma: Lanes<Point = Self>;
    type IfmaModel: Lanes<Point = Self>;
}

impl Curve for G1 {
    type Plain = PlainG1;
    type Avx2 = avx2::G1;
    type Avx512 = avx512::G1;
    type Ifma = ifma::hardware::G1;
    type IfmaModel = ifma::model::G1;
}

impl Curve for G2 {
    type Plain = PlainG2;
    type Avx2 = avx2::G2;
    type Avx512 = avx512::G2;
    type Ifma = ifma::hardware::G2;
    type IfmaModel = ifma::model::G2;
}

#[cfg(test)]
mod tests {
    use ec_gpu_gen::fft_cpu::serial_fft;
    use ff::Field;
    use rand::SeedableRng;
    use rand::seq::SliceRandom;
    use rand_chacha::ChaCha20Rng;

    use super::*;
    use crate::scalar::MODULUS;

    fn agrees_with_bellperson(input: &[Scalar], kind: Fft) {
        let log = input.len().ilog2();
        let mut expected = input.to_vec();
        let evaluate = |values: &mut [Scalar], root| {
            serial_fft(values, &root, log);
            Ok(())
        };
        kind.run(&mut expected, evaluate).unwrap();
        for arithmetic in Arithmetic::testable() {
            let mut values = input.to_vec();
            arithmetic.fft(&mut values, kind, &|_| {});
            // Equality compares words, so a result that is not fully reduced fails.
            assert!(values == expected, "{arithmetic:?}, 2^{log}, {kind:?}");
        }
    }

    #[test]
    fn every_arithmetic_computes_every_kind_of_fft() {
        let mut rng = ChaCha20Rng::seed_from_u64(1);
        for log in 6..12 {
            let input = Vec::from_iter((0..1 << log).map(|_| Scalar::random(&mut rng)));
            for (inverse, coset) in [(false, false), (false, true), (true, false), (true, true)] {
                agrees_with_bellperson(&input, Fft { inverse, coset });
            }
        }
    }

    /// 2^16 has passes of the most layers, and 2^17 has three passes.
    #[test]
    fn ffts_are_right_for_the_words_that_strain_limbs_most() {
        let mut rng = ChaCha20Rng::seed_from_u64(1);
        let [w0, w1, w2, w3] = MODULUS;
        let largest = [w0 - 1, w1, w2, w3];
        let ones = [u64::MAX, u64::MAX, u64::MAX, w3 - 1];
        let extremes = [largest, ones, [0; 4], [1, 0, 0, 0]].map(|l| blst::blst_fr { l }.into());
        for (log, choices) in [(16, 1), (16, 2), (17, 4)] {
            let pick = |_| *extremes[..choices].choose(&mut rng).unwrap();
            let input = Vec::from_iter((0..1 << log).map(pick));
            let (inverse, coset) = (false, choices == 2);
            agrees_with_bellperson(&input, Fft { inverse, coset });
        }
    }
}
