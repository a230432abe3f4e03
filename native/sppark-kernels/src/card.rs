//! sppark with operands that stay on the card.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{ptr, slice};

use blst::{blst_p1, blst_p2};
use blstrs::Scalar;
use post_prover::{Address, Card, CardResult, Fft, Group, ProveError, STAGING_SCALARS, Selection};

use crate::Sppark;
use crate::ffi::*;
use crate::msm::{msm, working_bytes};

/// Left free for the tables of sppark's FFTs, and because its memory pool grows in steps of 32 MiB.
const RESERVE_BYTES: usize = 192 << 20;
const NULL: Address = Address(0);

/// The staging buffers that are not in use. Pinning is slow, so they last as long as the process. Each thread takes at most one.
fn idle_buffers() -> MutexGuard<'static, Vec<&'static mut [Scalar]>> {
    static IDLE: Mutex<Vec<&'static mut [Scalar]>> = Mutex::new(Vec::new());
    IDLE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn pinned_buffer() -> CardResult<&'static mut [Scalar]> {
    let (mut start, bytes) = (ptr::null_mut(), STAGING_SCALARS * size_of::<Scalar>());
    check(poster_allocate_pinned(&mut start, bytes))?;
    // SAFETY: the driver has mapped these pages, we never free them, and a scalar consists of integers.
    Ok(unsafe { slice::from_raw_parts_mut(start, STAGING_SCALARS) })
}

/// Our kernels index with 32 bits. The largest circuit has 2^27 constraints.
fn narrow(count: usize) -> u32 {
    count.try_into().expect("a count fits into 32 bits")
}

impl Card for Sppark {
    fn free_bytes(&self) -> CardResult<usize> {
        let mut free_bytes = 0;
        check(poster_free_bytes(&mut free_bytes))?;
        Ok(free_bytes.saturating_sub(RESERVE_BYTES))
    }

    fn msm_bytes(&self, group: Group, count: usize) -> usize {
        working_bytes(group, count)
    }

    fn allocate(&self, bytes: usize) -> CardResult<Address> {
        let mut start = NULL;
        check(poster_allocate(&mut start, bytes))?;
        Ok(start)
    }

    fn release(&self, start: Address) -> CardResult {
        check(poster_free(start)).and(check(poster_trim()))
    }

    fn stage(
        &self,
        work: &mut dyn FnMut(&mut [Scalar]) -> Result<(), ProveError>,
    ) -> Result<(), ProveError> {
        let idle = idle_buffers().pop();
        let buffer = idle
            .map_or_else(pinned_buffer, Ok)
            .map_err(ProveError::Device)?;
        let result = work(buffer);
        idle_buffers().push(buffer);
        result
    }

    fn upload(&self, to: Address, bytes: &[u8]) -> CardResult {
        // SAFETY: the call reads only the slice.
        check(unsafe { poster_upload(to, bytes.as_ptr().cast(), bytes.len()) })
    }

    fn download(&self, from: Address, bytes: &mut [u8]) -> CardResult {
        // SAFETY: the call writes only the slice.
        check(unsafe { poster_download(bytes.as_mut_ptr().cast(), from, bytes.len()) })
    }

    fn zero(&self, start: Address, bytes: usize) -> CardResult {
        check(poster_zero(start, bytes))
    }

    fn decode(
        &self,
        group: Group,
        points: Address,
        count: usize,
        found_zero: Address,
    ) -> CardResult {
        check(poster_decode(
            points,
            narrow(count),
            group == Group::G2,
            found_zero,
        ))
    }

    fn sum_rows(&self, group: Group, points: Address, width: usize, rows: usize) -> CardResult {
        check(poster_sum_rows(
            points,
            narrow(width),
            narrow(rows),
            group == Group::G2,
        ))
    }

    fn gather(&self, to: Address, from: Address, selection: Selection) -> CardResult {
        let Selection {
            columns,
            width,
            rows,
            stride,
        } = selection;
        let (columns, count) = (columns.unwrap_or(NULL), narrow(width * rows));
        check(poster_gather(
            to,
            from,
            columns,
            narrow(width),
            narrow(stride),
            count,
        ))
    }

    fn multiply(&self, product: Address, a: Address, b: Address, count: usize) -> CardResult {
        check(poster_multiply(product, a, b, narrow(count)))
    }

    fn subtract_and_scale(
        &self,
        a: Address,
        c: Address,
        factor: Scalar,
        count: usize,
    ) -> CardResult {
        check(poster_subtract_and_scale(a, c, &factor, narrow(count)))
    }

    fn fft(&self, values: Address, log_size: u32, Fft { inverse, coset }: Fft) -> CardResult {
        check(poster_fft(values, log_size, inverse, coset))
    }

    fn msm_g1(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p1> {
        // SAFETY: the operands are on the card.
        unsafe { msm(points, scalars, count, true) }
    }

    fn msm_g2(&self, points: Address, scalars: Address, count: usize) -> CardResult<blst_p2> {
        // SAFETY: as above.
        unsafe { msm(points, scalars, count, true) }
    }
}
