//! What an arithmetic provides: batched point additions for MSMs, and butterflies for FFTs.

use blstrs::Scalar;

use crate::group::Affine;

/// A computation on points that works with any arithmetic.
pub(crate) trait Kernel<P> {
    type Output;

    /// # Safety
    /// The CPU must support the instructions of `L`.
    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output;
}

/// `target += source`, or `-= source`. Targets of one batch are distinct, and no source is one of them.
#[derive(Clone, Copy)]
pub(crate) struct Addition<P> {
    pub(crate) target: *mut P,
    pub(crate) source: *const P,
    pub(crate) negative: bool,
}

#[cfg(target_arch = "x86_64")]
#[inline(always)]
pub(crate) fn targets<P>(group: &[Addition<P>]) -> impl Fn(usize) -> *const P + Copy {
    |lane| group[lane].target.cast_const()
}

#[cfg(target_arch = "x86_64")]
#[inline(always)]
pub(crate) fn sources<P>(group: &[Addition<P>]) -> impl Fn(usize) -> *const P + Copy {
    |lane| group[lane].source
}

/// One bit for each lane whose source is subtracted.
#[inline(always)]
pub(crate) fn negative_lanes<P>(group: &[Addition<P>]) -> u16 {
    group
        .iter()
        .rfold(0, |bits, addition| 2 * bits + u16::from(addition.negative))
}

/// Field arithmetic on `COUNT` elements at once. Results are written in place, because copying freshly written words
/// stalls the CPU.
///
/// # Safety
/// The caller must check that the CPU supports the implementation. Pointers must address valid points in its form.
pub(crate) trait Lanes: 'static {
    /// The group whose coordinates these are.
    type Point: Affine;
    /// Elements side by side.
    const COUNT: usize;
    /// `COUNT` field elements.
    type Value: Copy;

    /// One in every lane.
    unsafe fn one() -> Self::Value;
    /// `out = a · b`. The pointers may alias.
    unsafe fn multiply(out: *mut Self::Value, a: *const Self::Value, b: *const Self::Value);
    /// Inverse of each lane; `None` if one is zero.
    unsafe fn invert(a: &Self::Value) -> Option<Self::Value>;
    /// Each source's x minus its target's x, or the norm of that difference.
    unsafe fn difference(out: &mut Self::Value, group: &[Addition<Self::Point>]);
    /// Does `COUNT` additions, given the results of [`Lanes::difference`] and their inverses.
    unsafe fn add(group: &[Addition<Self::Point>], difference: &Self::Value, inverse: &Self::Value);
    /// From blst's form into this one.
    fn import(point: &mut Self::Point);
    /// From this form into blst's.
    fn export(point: &mut Self::Point);
}

/// `COUNT` elements of the scalar field. A value that was loaded stays valid through [`LAYERS_MAX`] butterflies.
///
/// # Safety
/// The caller must check that the CPU supports the implementation. Pointers must address `COUNT` scalars, `stride` apart.
pub(crate) trait ScalarLanes: Copy + Send + Sync {
    /// Elements side by side.
    const COUNT: usize;
    /// The Montgomery factor exceeds that of blst by this many bits, so each product is too small by that power of two.
    const EXTRA_BITS: u32;

    unsafe fn load(out: *mut Self, first: *const Scalar, stride: usize);
    /// Stores fully reduced scalars.
    unsafe fn store(&self, first: *mut Scalar, stride: usize);
    /// `out = a · b`, for factors that were loaded or are products. The pointers may alias.
    unsafe fn multiply(out: *mut Self, a: *const Self, b: *const Self);
    /// `(x, y) = (x + w · y, x - w · y)`, for a twiddle factor that was loaded or is a product.
    unsafe fn butterfly(x: &mut Self, y: &mut Self, w: &Self);
}

/// The most lanes of any arithmetic.
pub(crate) const LANES_MAX: usize = 16;

/// The most FFT layers between a load and a store.
pub(crate) const LAYERS_MAX: u32 = 8;

/// Repeats the body for each value. The compiler would not unroll loops of this size, and their limbs would stay in memory.
#[cfg(target_arch = "x86_64")]
macro_rules! unroll {
    ($name:ident in [$($value:literal)*] $body:block) => {
        $({
            let $name: usize = $value;
            $body
        })*
    };
}
#[cfg(target_arch = "x86_64")]
pub(crate) use unroll;

/// Implements [`Lanes`] for one group in a vector arithmetic. The calling module provides `Elements`, `LANES`, `multiply`,
/// `from_elements`, `to_elements`, `import` and `export`.
#[cfg(target_arch = "x86_64")]
macro_rules! vector_lanes {
    ($(#[$doc:meta])* $name:ident, $point:ty, $difference:ident, $add:ident) => {
        $(#[$doc])*
        pub(crate) struct $name;

        impl crate::lanes::Lanes for $name {
            type Point = $point;
            const COUNT: usize = LANES;
            type Value = Elements;

            unsafe fn one() -> Elements {
                from_elements([crate::base_field::ONE; LANES])
            }

            #[inline(always)]
            unsafe fn multiply(out: *mut Elements, a: *const Elements, b: *const Elements) {
                multiply(out, a, b);
            }

            unsafe fn invert(a: &Elements) -> Option<Elements> {
                let inverses = crate::base_field::invert_all(&to_elements(a))?;
                Some(from_elements(inverses))
            }

            #[inline(always)]
            unsafe fn difference(out: &mut Elements, group: &[Addition<$point>]) {
                $difference(out, &group.as_chunks().0[0]);
            }

            #[inline(always)]
            unsafe fn add(group: &[Addition<$point>], difference: &Elements, inverse: &Elements) {
                $add(&group.as_chunks().0[0], difference, inverse);
            }

            fn import(point: &mut $point) {
                crate::Affine::elements(point).iter_mut().for_each(import);
            }

            fn export(point: &mut $point) {
                crate::Affine::elements(point).iter_mut().for_each(export);
            }
        }
    };
}
#[cfg(target_arch = "x86_64")]
pub(crate) use vector_lanes;
