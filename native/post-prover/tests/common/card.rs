//! A card whose memory is a vector, and whose kernels are CPU code. `test/gpu` runs the real kernels.

use std::sync::Mutex;
use std::{ptr, slice};

use blst::{blst_fp, blst_fp_from_bendian, blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use ec_gpu_gen::fft_cpu::serial_fft;
use group::prime::PrimeCurveAffine;
use group::{Curve, Group as _};
use post_prover::*;

/// What an MSM is assumed to take for each term.
const MSM_TERM_BYTES: usize = 64;

#[derive(Default)]
pub struct ReferenceCard {
    pub free_bytes: usize,
    /// Takes each sum in G2 off the curve.
    pub is_faulty: bool,
    /// The one allocation, which starts at address zero.
    memory: Mutex<Option<Vec<u8>>>,
    /// The number of terms in each MSM.
    pub msms: Mutex<Vec<usize>>,
}

impl ReferenceCard {
    pub fn with_free(free_bytes: usize) -> Self {
        Self {
            free_bytes,
            ..Self::default()
        }
    }

    pub fn held_bytes(&self) -> usize {
        self.memory.lock().unwrap().as_ref().map_or(0, Vec::len)
    }

    fn with_bytes<R>(&self, start: Address, len: usize, f: impl FnOnce(&mut [u8]) -> R) -> R {
        f(&mut self.memory.lock().unwrap().as_mut().unwrap()[start.0..][..len])
    }

    /// `T` must consist of integers.
    fn read<T: Copy>(&self, start: Address, count: usize) -> Vec<T> {
        self.with_bytes(start, count * size_of::<T>(), |bytes| {
            let read = |bytes: &[u8]| unsafe { ptr::read_unaligned(bytes.as_ptr().cast()) };
            bytes.chunks(size_of::<T>()).map(read).collect()
        })
    }

    fn write<T: Copy>(&self, start: Address, values: &[T]) -> CardResult {
        let bytes = unsafe { slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) };
        self.upload(start, bytes)
    }

    fn pointwise(
        &self,
        [to, first, second]: [Address; 3],
        count: usize,
        f: impl Fn(Scalar, Scalar) -> Scalar,
    ) -> CardResult {
        let pairs = self
            .read(first, count)
            .into_iter()
            .zip(self.read(second, count));
        self.write(to, &Vec::from_iter(pairs.map(|(a, b)| f(a, b))))
    }

    fn sum_rows_in<P: PrimeCurveAffine>(
        &self,
        start: Address,
        width: usize,
        rows: usize,
    ) -> CardResult {
        let points = self.read::<P>(start, width * rows);
        let sum = |column| {
            let column = points[column..].iter().step_by(width);
            column
                .fold(P::Curve::identity(), |sum, point| sum + point)
                .to_affine()
        };
        self.write(start, &Vec::from_iter((0..width).map(sum)))
    }

    /// Like sppark, it leaves out the points that are all zeros.
    fn terms<P: Affine>(
        &self,
        points: Address,
        scalars: Address,
        count: usize,
    ) -> (Vec<P>, Vec<Signed>) {
        assert!(self.held_bytes() + count * MSM_TERM_BYTES <= self.free_bytes);
        self.msms.lock().unwrap().push(count);
        let terms = self.read::<P>(points, count).into_iter();
        let terms = terms.zip(self.read::<Scalar>(scalars, count));
        let terms = terms.filter(|(point, _)| *point != P::ZERO);
        terms
            .map(|(point, scalar)| (point, Signed::from(&scalar)))
            .unzip()
    }
}

impl Card for ReferenceCard {
    fn free_bytes(&self) -> CardResult<usize> {
        Ok(self.free_bytes - self.held_bytes())
    }

    fn msm_bytes(&self, _: Group, count: usize) -> usize {
        count * MSM_TERM_BYTES
    }

    fn allocate(&self, bytes: usize) -> CardResult<Address> {
        assert!(bytes <= self.free_bytes);
        let before = self.memory.lock().unwrap().replace(vec![0x25; bytes]);
        assert!(before.is_none());
        Ok(Address(0))
    }

    fn release(&self, _: Address) -> CardResult {
        self.memory.lock().unwrap().take().unwrap();
        Ok(())
    }

    fn stage(
        &self,
        work: &mut dyn FnMut(&mut [Scalar]) -> Result<(), ProveError>,
    ) -> Result<(), ProveError> {
        work(&mut vec![Scalar::from(0x25); STAGING_SCALARS])
    }

    fn upload(&self, to: Address, bytes: &[u8]) -> CardResult {
        self.with_bytes(to, bytes.len(), |place| place.copy_from_slice(bytes));
        Ok(())
    }

    fn download(&self, from: Address, bytes: &mut [u8]) -> CardResult {
        self.with_bytes(from, bytes.len(), |place| bytes.copy_from_slice(place));
        Ok(())
    }

    fn zero(&self, start: Address, bytes: usize) -> CardResult {
        self.upload(start, &vec![0; bytes])
    }

    fn decode(
        &self,
        group: Group,
        points: Address,
        count: usize,
        found_zero: Address,
    ) -> CardResult {
        let degree = if group == Group::G2 { 2 } else { 1 };
        let encoded = self.read::<[u8; 48]>(points, 2 * degree * count);
        let mut elements = Vec::new();
        for coordinate in encoded.chunks(degree) {
            if coordinate.iter().all(|part| *part == [0; 48]) {
                self.write(found_zero, &[1u32])?;
            }
            for part in coordinate.iter().rev() {
                let mut element = blst_fp::default();
                unsafe { blst_fp_from_bendian(&mut element, part.as_ptr()) };
                elements.push(element);
            }
        }
        self.write(points, &elements)
    }

    fn sum_rows(&self, group: Group, points: Address, width: usize, rows: usize) -> CardResult {
        match group {
            Group::G1 => self.sum_rows_in::<G1Affine>(points, width, rows),
            Group::G2 => self.sum_rows_in::<G2Affine>(points, width, rows),
        }
    }

    fn gather(&self, to: Address, from: Address, selection: Selection) -> CardResult {
        let columns = match selection.columns {
            Some(columns) => self.read::<u32>(columns, selection.width),
            None => (0..selection.width as u32).collect(),
        };
        let mut gathered = Vec::new();
        for row in 0..selection.rows {
            let start = Address(from.0 + row * selection.stride * size_of::<Scalar>());
            let row = self.read::<Scalar>(start, *columns.last().unwrap() as usize + 1);
            gathered.extend(columns.iter().map(|&column| row[column as usize]));
        }
        self.write(to, &gathered)
    }

    fn multiply(&self, product: Address, a: Address, b: Address, count: usize) -> CardResult {
        self.pointwise([product, a, b], count, |a, b| a * b)
    }

    fn subtract_and_scale(
        &self,
        a: Address,
        c: Address,
        factor: Scalar,
        count: usize,
    ) -> CardResult {
        self.pointwise([a, a, c], count, |a, c| (a - c) * factor)
    }

    fn fft(&self, start: Address, log_size: u32, fft: Fft) -> CardResult {
        let mut values = self.read(start, 1 << log_size);
        fft.run(&mut values, |values, root| {
            serial_fft(values, &root, log_size);
            Ok(())
        })?;
        self.write(start, &values)
    }

    fn msm_g1(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p1> {
        let (points, scalars) = self.terms(points, scalars, count);
        Ok(msm_g1(points, &scalars))
    }

    fn msm_g2(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p2> {
        let (points, scalars) = self.terms(points, scalars, count);
        let mut sum = msm_g2(points, &scalars);
        sum.x.fp[0].l[0] ^= u64::from(self.is_faulty);
        Ok(sum)
    }
}
