//! FFTs over the scalar field, in the lanes of an arithmetic.
//!
//! An FFT makes a few passes over the values. A pass loads one tile at a time into limbs, computes several layers in the cache, and
//! stores the tile. All butterflies of a block share one twiddle factor, so a tile needs few of them and no large table exists.
//! The passes leave the values in bit-reversed order, which a last step undoes.

use blstrs::Scalar;
use ff::{Field, PrimeField};
use rayon::prelude::*;

use crate::Arithmetic;
use crate::buffer::prefetch;
use crate::lanes::{LANES_MAX, LAYERS_MAX, ScalarLanes};
use crate::shared::SharedSlice;

/// Values on each side of a square that [`reverse_order`] swaps.
const SIDE: usize = 8;
/// Values that one task scales.
const TASK: usize = 1 << 12;
/// The most tiles that share the twiddle factors of one task.
const TASK_TILES: usize = 32;
/// How many rows ahead a tile is prefetched.
const PREFETCH_ROWS: usize = 8;

/// A kind of FFT.
#[derive(Clone, Copy, Debug)]
pub struct Fft {
    /// From values to coefficients.
    pub inverse: bool,
    /// The domain is shifted by the field's multiplicative generator.
    pub coset: bool,
}

impl Fft {
    /// Computes this FFT with `evaluate`, which evaluates a polynomial at the powers of a root of unity.
    pub fn run(
        self,
        values: &mut [Scalar],
        evaluate: impl FnOnce(&mut [Scalar], Scalar) -> Result<(), String>,
    ) -> Result<(), String> {
        let root = root(values.len().ilog2());
        if !self.inverse {
            scale(values, Scalar::ONE, self.shift());
            return evaluate(values, root);
        }
        evaluate(values, invert(root))?;
        scale(values, per_size(values), invert(self.shift()));
        Ok(())
    }

    /// Computes this FFT with blst's arithmetic, for a GPU that has no room for it.
    pub fn run_on_cpu(self, values: &mut [Scalar]) {
        Arithmetic::Plain.fft(values, self, &|_| {});
    }

    fn shift(self) -> Scalar {
        match self.coset {
            true => Scalar::MULTIPLICATIVE_GENERATOR,
            false => Scalar::ONE,
        }
    }
}

/// Transforms at least `V::COUNT`² values in place. `advance` receives finished work, in elements times layers.
///
/// # Safety
/// The CPU must support `V`.
pub(crate) unsafe fn transform<V: ScalarLanes>(
    values: &mut [Scalar],
    kind: Fft,
    advance: &(dyn Fn(usize) + Sync),
) {
    let log = values.len().ilog2();
    assert!(values.len() == 1 << log && values.len() >= V::COUNT * V::COUNT);
    let (root, shift, mut factor) = match kind.inverse {
        false => (root(log), kind.shift(), None),
        true => (
            invert(root(log)),
            Scalar::ONE,
            (!kind.coset).then(|| per_size(values)),
        ),
    };
    let mut roots = squares(root, log);
    roots.reverse();
    let shifts = squares(shift, log);
    let passes = log.div_ceil(LAYERS_MAX).max(2);
    let mut left = log;
    for pass in 0..passes {
        let layers = left / (passes - pass);
        left -= layers;
        let pass = Pass {
            values: SharedSlice::new(values),
            layers,
            columns: 1 << left,
            roots: &roots,
            shift: shifts[left as usize],
            factor: factor.take(),
        };
        pass.run::<V>(1 << log, advance);
    }
    reverse_order(values);
    if kind.inverse && kind.coset {
        scale(values, per_size(values), invert(kind.shift()));
    }
}

/// Some layers of an FFT. The values are blocks of 2^layers rows, and butterflies join the rows of a block.
///
/// The lanes of a tile are neighbouring columns. The last pass has one column, so its lanes are neighbouring blocks.
struct Pass<'a> {
    values: SharedSlice<'a, Scalar>,
    layers: u32,
    columns: usize,
    /// `roots[k]` has the order 2^(k + 1).
    roots: &'a [Scalar],
    /// The domain's shift, to the power of `columns`.
    shift: Scalar,
    /// Multiplies all values.
    factor: Option<Scalar>,
}

impl Pass<'_> {
    unsafe fn run<V: ScalarLanes>(&self, len: usize, advance: &(dyn Fn(usize) + Sync)) {
        let rows = 1 << self.layers;
        let tiles = len / (V::COUNT * rows);
        let most = tiles / (8 * rayon::current_num_threads().next_power_of_two());
        let per_task = most.min(self.columns / V::COUNT).clamp(1, TASK_TILES);
        let extra = Scalar::from(1 << V::EXTRA_BITS);
        let spread = |value: Scalar| load::<V>(&[value * extra; LANES_MAX]);
        let of_first_block: Vec<V> = (0..rows / 2)
            .map(|i| spread(self.twiddle(Scalar::ONE, i)))
            .collect();
        let factor = self.factor.map(spread);
        let shift = self.shift * extra;
        let scratch = || (vec![of_first_block[0]; rows], vec![of_first_block[0]; rows]);
        let tasks = (0..tiles / per_task).into_par_iter();
        tasks.for_each_init(scratch, |(twiddles, tile), task| {
            let first = task * per_task * V::COUNT;
            let (block, column) = (first / self.columns, first % self.columns);
            let of_block = |block: usize| self.twiddle(shift, block * rows / 2);
            let mut bases = [of_block(block); LANES_MAX];
            let mut stride = 1;
            if self.columns == 1 {
                (1..V::COUNT).for_each(|lane| bases[lane] = of_block(block + lane));
                stride = rows;
            }
            fill_twiddles(twiddles, load(&bases), &of_first_block);
            for column in (column..).step_by(V::COUNT).take(per_task) {
                let start = block * rows * self.columns + column;
                self.load_tile(tile, start, stride, factor.as_ref());
                butterflies(tile, twiddles, 1);
                for (row, lanes) in tile.iter().enumerate() {
                    // Each tile belongs to one task.
                    lanes.store(self.values.at(start + row * self.columns), stride);
                }
            }
            advance(per_task * V::COUNT * rows * self.layers as usize);
        });
    }

    /// `scale` times the twiddle factor of a layer's block with this index: a root of unity to the bit-reversed index.
    fn twiddle(&self, scale: Scalar, index: usize) -> Scalar {
        let roots = self.roots[1..].iter().enumerate();
        roots
            .filter(|(bit, _)| index >> bit & 1 == 1)
            .fold(scale, |product, (_, root)| product * root)
    }

    unsafe fn load_tile<V: ScalarLanes>(
        &self,
        tile: &mut [V],
        start: usize,
        stride: usize,
        factor: Option<&V>,
    ) {
        for (row, lanes) in tile.iter_mut().enumerate() {
            let (lanes, first) = (&raw mut *lanes, self.values.at(start + row * self.columns));
            for lane in (0..V::COUNT).step_by(8) {
                let later = first.wrapping_add(PREFETCH_ROWS * self.columns + lane);
                prefetch(later.cast::<[Scalar; 8]>());
            }
            V::load(lanes, first, stride);
            if let Some(factor) = factor {
                V::multiply(lanes, lanes, factor);
            }
        }
    }
}

unsafe fn load<V: ScalarLanes>(values: &[Scalar; LANES_MAX]) -> V {
    let mut lanes = std::mem::MaybeUninit::uninit();
    V::load(lanes.as_mut_ptr(), values.as_ptr(), 1);
    lanes.assume_init()
}

/// Writes a tile's twiddle factors as a binary heap. `base` is the first one of the last layer, and each earlier layer has its square.
unsafe fn fill_twiddles<V: ScalarLanes>(twiddles: &mut [V], mut base: V, of_first_block: &[V]) {
    let base = &raw mut base;
    for layer in (0..twiddles.len().ilog2()).rev() {
        for (twiddle, factor) in twiddles[1 << layer..2 << layer]
            .iter_mut()
            .zip(of_first_block)
        {
            V::multiply(twiddle, base, factor);
        }
        V::multiply(base, base, base);
    }
}

/// All layers of the rows that belong to one node of the heap. The recursion is depth first, to stay in the smallest cache.
unsafe fn butterflies<V: ScalarLanes>(rows: &mut [V], twiddles: &[V], node: usize) {
    let (low, high) = rows.split_at_mut(rows.len() / 2);
    for (x, y) in low.iter_mut().zip(&mut *high) {
        V::butterfly(x, y, &twiddles[node]);
    }
    if low.len() > 1 {
        butterflies(low, twiddles, 2 * node);
        butterflies(high, twiddles, 2 * node + 1);
    }
}

/// Swaps each value with the one at the bit-reversed index. It swaps squares of 8 by 8 values, so that it uses whole cache lines.
fn reverse_order(values: &mut [Scalar]) {
    let (log, row) = (values.len().ilog2(), values.len() / SIDE);
    let reverse = |index: usize| index.reverse_bits() >> (usize::BITS - log);
    let shared = SharedSlice::new(values);
    (0..row / SIDE).into_par_iter().for_each(|square| {
        let (corner, other) = (square * SIDE, reverse(square * SIDE));
        if corner > other {
            return;
        }
        for offset in (0..SIDE * SIDE).map(|cell| cell / SIDE * row + cell % SIDE) {
            let (index, reversed) = (corner + offset, other + reverse(offset));
            if corner < other || index < reversed {
                // SAFETY: only this task touches the two squares.
                unsafe { std::ptr::swap(shared.at(index), shared.at(reversed)) };
            }
        }
    });
}

/// Multiplies value i by first · step^i.
fn scale(values: &mut [Scalar], first: Scalar, step: Scalar) {
    values
        .par_chunks_mut(TASK)
        .enumerate()
        .for_each(|(task, values)| {
            let mut factor = first * step.pow_vartime([(task * TASK) as u64]);
            for value in values {
                *value *= &factor;
                factor *= &step;
            }
        });
}

/// The primitive root of unity of order 2^log.
fn root(log: u32) -> Scalar {
    (log..Scalar::S).fold(Scalar::ROOT_OF_UNITY, |root, _| root.square())
}

/// value^(2^k) for each k below `count`.
fn squares(value: Scalar, count: u32) -> Vec<Scalar> {
    let squares = std::iter::successors(Some(value), |value| Some(value.square()));
    squares.take(count as usize).collect()
}

fn per_size(values: &[Scalar]) -> Scalar {
    invert(Scalar::from(values.len() as u64))
}

pub(crate) fn invert(value: Scalar) -> Scalar {
    value.invert().expect("the value is not zero")
}
