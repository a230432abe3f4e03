//! Additions of affine points that share one inversion: six multiplications per addition instead of eleven.

use std::array::from_fn;

use crate::base_field::reduce_fully;
use crate::buffer::{prefetch, prefetch_bytes};
use crate::group::Affine;
use crate::lanes::{Addition, Lanes};

/// Additions per inversion. A larger batch amortizes the inversion better but needs more cache.
pub(crate) const BATCH: usize = 1024;

/// How many additions ahead points are prefetched. They must still be in the smallest cache when their turn comes.
const PREFETCH_ADDITIONS: usize = 32;

/// Scratch memory for one thread's batches. Two spare points fill unused lanes.
pub(crate) struct Batch<L: Lanes> {
    pub(crate) additions: Vec<Addition<L::Point>>,
    differences: Vec<L::Value>,
    products: Vec<L::Value>,
    /// Targets that became the point at infinity in the last flush. Their content is undefined.
    pub(crate) vanished: Vec<*mut L::Point>,
    spare: Box<[L::Point; 2]>,
}

impl<L: Lanes> Batch<L> {
    pub(crate) fn new() -> Self {
        let mut spare = Box::new([L::Point::ZERO; 2]);
        // The spare points' sum is never read, so they only need different x coordinates.
        spare[1].elements()[0][0] = 1;
        Self {
            additions: Vec::with_capacity(BATCH + L::COUNT),
            differences: Vec::new(),
            products: Vec::new(),
            vanished: Vec::new(),
            spare,
        }
    }

    /// Does all additions.
    ///
    /// # Safety
    /// The CPU must support `L`. The pointers must be valid and follow the rule of [`Addition`].
    pub(crate) unsafe fn flush(&mut self) {
        self.vanished.clear();
        // Equal x coordinates are rare, so they are looked for only when their zero difference has spoiled the inversion.
        if !self.add_together() {
            let all = std::mem::take(&mut self.additions);
            let (equal, distinct): (Vec<_>, _) =
                all.into_iter().partition(|pair| has_equal_x(pair));
            self.additions = distinct;
            equal.iter().for_each(|addition| self.add_alone(addition));
            // Only wrong arithmetic fails again.
            if !self.add_together() {
                let rest = std::mem::take(&mut self.additions);
                rest.iter().for_each(|addition| self.add_alone(addition));
            }
        }
        self.additions.clear();
    }

    /// Returns false, and changes no target, if a difference is zero.
    unsafe fn add_together(&mut self) -> bool {
        let count = self.additions.len();
        if count == 0 {
            return true;
        }
        self.fill_lanes();
        let groups = self.additions.len() / L::COUNT;
        if self.differences.len() < groups {
            self.differences.resize(groups, L::one());
            self.products.resize(groups + 1, L::one());
        }
        // products[i] is the product of the differences before group i.
        let products = self.products.as_mut_ptr();
        *products = L::one();
        for (i, group) in self.additions.chunks_exact(L::COUNT).enumerate() {
            // The cache misses of later points overlap with this group's work.
            let later = Self::parts::<2>(&self.additions, i + PREFETCH_ADDITIONS / L::COUNT);
            let difference = &mut self.differences[i];
            prefetch_x(later[0]);
            L::difference(difference, group);
            prefetch_x(later[1]);
            L::multiply(products.add(i + 1), products.add(i), difference);
        }
        let Some(mut inverse) = L::invert(&*products.add(groups)) else {
            self.additions.truncate(count);
            return false;
        };
        for (i, group) in self.additions.chunks_exact(L::COUNT).enumerate().rev() {
            // A batch exceeds the smallest cache, so the first pass has pushed these points out again.
            let next = Self::parts::<3>(&self.additions, i.saturating_sub(1));
            // This prefix product is no longer needed, so the difference's inverse overwrites it.
            let (product, difference) = (products.add(i), &self.differences[i]);
            prefetch_points(next[0]);
            L::multiply(product, &raw const inverse, product);
            prefetch_points(next[1]);
            L::multiply(&raw mut inverse, &raw const inverse, difference);
            prefetch_points(next[2]);
            L::add(group, difference, &*product);
        }
        true
    }

    /// Splits a group for prefetching. A CPU fetches only about ten cache lines at a time, and a longer burst stops its other work.
    #[inline(always)]
    fn parts<const N: usize>(
        additions: &[Addition<L::Point>],
        group: usize,
    ) -> [&[Addition<L::Point>]; N] {
        match additions.chunks_exact(L::COUNT).nth(group) {
            Some(group) => from_fn(|i| &group[i * L::COUNT / N..(i + 1) * L::COUNT / N]),
            None => [&[]; N],
        }
    }

    fn fill_lanes(&mut self) {
        self.spare[0] = L::Point::ZERO;
        let filler = Addition {
            target: &raw mut self.spare[0],
            source: &raw const self.spare[1],
            negative: false,
        };
        while !self.additions.len().is_multiple_of(L::COUNT) {
            self.additions.push(filler);
        }
    }

    /// Adds equal or opposite points, which the batch formula cannot handle.
    #[cold]
    unsafe fn add_alone(&mut self, addition: &Addition<L::Point>) {
        let mut target = *addition.target;
        let mut source = *addition.source;
        L::export(&mut target);
        L::export(&mut source);
        if addition.negative {
            source.negate();
        }
        let mut sum = L::Point::infinity();
        L::Point::add_point(&mut sum, &target);
        L::Point::add_point(&mut sum, &source);
        match L::Point::to_affine(&sum) {
            Some(mut point) => {
                L::import(&mut point);
                *addition.target = point;
            }
            None => self.vanished.push(addition.target),
        }
    }
}

#[inline(always)]
fn prefetch_x<P>(additions: &[Addition<P>]) {
    for addition in additions {
        prefetch_bytes(addition.target, size_of::<P>() / 2);
        prefetch_bytes(addition.source, size_of::<P>() / 2);
    }
}

#[inline(always)]
fn prefetch_points<P>(additions: &[Addition<P>]) {
    for addition in additions {
        prefetch(addition.target);
        prefetch(addition.source);
    }
}

/// A stored coordinate may exceed the modulus, so equal points can have different words.
unsafe fn has_equal_x<P: Affine>(addition: &Addition<P>) -> bool {
    let mut points = [*addition.target, *addition.source];
    for point in &mut points {
        point.elements().iter_mut().for_each(reduce_fully);
    }
    points[0].x() == points[1].x()
}

#[cfg(test)]
mod tests {
    use rand::seq::SliceRandom;
    use rand::{Rng, SeedableRng};
    use rand_chacha::ChaCha20Rng;

    use super::*;
    use crate::arithmetic::Curve;
    use crate::lanes::Kernel;
    use crate::{Arithmetic, G1, G2, base_field};

    /// Adds each source to its target. The function changes the first target after its import.
    struct AddPairs<P>(Vec<(P, P, bool)>, fn(&mut P));

    impl<P: Affine> Kernel<P> for AddPairs<P> {
        type Output = Vec<P>;

        unsafe fn run<L: Lanes<Point = P>>(mut self) -> Vec<P> {
            let mut batch = Batch::<L>::new();
            for (target, source, _) in &mut self.0 {
                L::import(target);
                L::import(source);
            }
            self.1(&mut self.0[0].0);
            for (target, source, negative) in &mut self.0 {
                let negative = *negative;
                batch.additions.push(Addition {
                    target,
                    source,
                    negative,
                });
            }
            batch.flush();
            let mut sums: Vec<P> = self.0.iter().map(|(target, ..)| *target).collect();
            sums.iter_mut().for_each(L::export);
            sums
        }
    }

    /// The chord formula does not use the curve, so the coordinates can be those that strain limbs and carries most.
    fn extreme<P: Affine>(rng: &mut ChaCha20Rng) -> P {
        let mut point = P::ZERO;
        for element in point.elements() {
            let limbs = [0, 1, (1 << 47) - 1, 1 << 47, u64::MAX, rng.r#gen()];
            let (usual, mixing) = (*limbs.choose(rng).unwrap(), rng.gen_range(0.0..1.0));
            let limb = |_| match rng.gen_bool(mixing) {
                true => limbs.choose(rng).unwrap().to_le_bytes()[..6].to_vec(),
                false => usual.to_le_bytes()[..6].to_vec(),
            };
            let bytes: Vec<u8> = (0..8).flat_map(limb).collect();
            *element = from_fn(|i| u64::from_le_bytes(bytes.as_chunks().0[i]));
            element[5] %= base_field::MODULUS[5];
            if rng.gen_bool(0.05) {
                *element = base_field::MODULUS;
                element[0] -= rng.gen_range(1..3);
            }
        }
        point
    }

    fn agree<P: Curve>() {
        let mut rng = ChaCha20Rng::seed_from_u64(1);
        for count in (1..36).chain([BATCH; 30]) {
            let pair = || (extreme::<P>(&mut rng), extreme::<P>(&mut rng), rng.r#gen());
            let pairs: Vec<_> = std::iter::repeat_with(pair)
                .filter(|(a, b, _)| a.x() != b.x())
                .take(count)
                .collect();
            for arithmetic in Arithmetic::testable().skip(1) {
                // The words must be extreme in the form of this arithmetic.
                let mut pairs = pairs.clone();
                for (target, source, _) in &mut pairs {
                    arithmetic.export(target);
                    arithmetic.export(source);
                }
                let expected = Arithmetic::Plain.run(AddPairs(pairs.clone(), |_| {}));
                let sums = arithmetic.run(AddPairs(pairs, |_| {}));
                assert!(sums == expected, "{arithmetic:?}, {count} additions");
            }
        }
    }

    /// The vector arithmetics may store x + p for x.
    fn doubles_an_unreduced_point<P: Curve>(generator: P) {
        let times = |factor: u8| {
            let mut sum = P::infinity();
            (0..factor).for_each(|_| P::add_point(&mut sum, &generator));
            P::to_affine(&sum).unwrap()
        };
        for arithmetic in Arithmetic::testable().filter(|&each| each != Arithmetic::Plain) {
            let pairs = vec![(times(2), times(2), false), (times(2), times(5), true)];
            let mut expected = [times(4), times(3)];
            expected[1].negate();
            let sums = arithmetic.run(AddPairs(pairs, add_modulus_to_x));
            assert!(sums == expected, "{arithmetic:?}");
        }
    }

    fn add_modulus_to_x<P: Affine>(point: &mut P) {
        let mut carry = 0;
        for (word, modulus) in point.elements()[0].iter_mut().zip(base_field::MODULUS) {
            let sum = u128::from(*word) + u128::from(modulus) + carry;
            (*word, carry) = (sum as u64, sum >> 64);
        }
    }

    #[test]
    fn equal_points_with_different_words_do_not_spoil_their_batch() {
        doubles_an_unreduced_point(G1::from(unsafe { *blst::blst_p1_affine_generator() }));
        doubles_an_unreduced_point(G2::from(unsafe { *blst::blst_p2_affine_generator() }));
    }

    #[test]
    fn every_arithmetic_agrees_with_blst_on_extreme_coordinates() {
        agree::<G1>();
        agree::<G2>();
    }
}
