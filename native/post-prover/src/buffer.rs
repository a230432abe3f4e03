//! Large zeroed buffers that go back to the operating system as soon as they are dropped.

use std::slice;

use blstrs::Scalar;
use memmap2::{MmapMut, UncheckedAdvice};

use crate::group::{G1, G2};
use crate::{ProveError, Signed};

/// Plain old data.
///
/// # Safety
/// The type must have no padding, and every bit pattern must be a valid value.
pub(crate) unsafe trait Pod: Copy {}

// SAFETY: each of these is an integer or an array of integers.
unsafe impl Pod for u8 {}
unsafe impl Pod for u32 {}
unsafe impl Pod for Scalar {}
unsafe impl Pod for Signed {}
unsafe impl Pod for G1 {}
unsafe impl Pod for G2 {}

pub(crate) fn bytes<T: Pod>(values: &[T]) -> &[u8] {
    // SAFETY: `T` is plain data.
    unsafe { slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) }
}

pub(crate) fn bytes_mut<T: Pod>(values: &mut [T]) -> &mut [u8] {
    // SAFETY: `T` is plain data.
    unsafe { slice::from_raw_parts_mut(values.as_mut_ptr().cast(), size_of_val(values)) }
}

/// An anonymous mapping that can be viewed as a slice of any [`Pod`] type.
pub(crate) struct Buffer {
    map: MmapMut,
    /// How much of the mapping is in use.
    bytes: usize,
}

impl Buffer {
    /// Allocates room for `len` values of `T`.
    pub(crate) fn new<T: Pod>(len: usize) -> Result<Self, ProveError> {
        let bytes = len * size_of::<T>();
        let map = MmapMut::map_anon(bytes).map_err(|_| ProveError::Memory(bytes))?;
        // Huge pages save page faults and TLB misses. A kernel without them refuses the advice, which is harmless.
        #[cfg(target_os = "linux")]
        let _ = map.advise(memmap2::Advice::HugePage);
        Ok(Self { map, bytes })
    }

    /// Like [`Buffer::new`], but takes the memory of `spent` if that is large enough. The values are then not zero.
    pub(crate) fn reusing<T: Pod>(spent: Option<Self>, len: usize) -> Result<Self, ProveError> {
        let bytes = len * size_of::<T>();
        let Some(Self { map, .. }) = spent.filter(|spent| spent.map.len() >= bytes) else {
            return Self::new::<T>(len);
        };
        // The unused end goes back to the system. If the kernel refuses, it only stays in memory for longer.
        // SAFETY: we own the mapping, and no view reaches beyond `bytes`.
        let _ = unsafe {
            map.unchecked_advise_range(UncheckedAdvice::DontNeed, bytes, map.len() - bytes)
        };
        Ok(Self { map, bytes })
    }

    pub(crate) fn view<T: Pod>(&self) -> &[T] {
        // SAFETY: the mapping is page-aligned and initialized, and `T` is plain data.
        unsafe { slice::from_raw_parts(self.map.as_ptr().cast(), self.bytes / size_of::<T>()) }
    }

    pub(crate) fn view_mut<T: Pod>(&mut self) -> &mut [T] {
        let len = self.bytes / size_of::<T>();
        // SAFETY: as in `view`.
        unsafe { slice::from_raw_parts_mut(self.map.as_mut_ptr().cast(), len) }
    }
}

/// Asks the CPU to load a value into its cache. The pointer need not be valid.
#[inline(always)]
pub(crate) fn prefetch<T>(pointer: *const T) {
    prefetch_bytes(pointer, size_of::<T>());
}

/// Like [`prefetch`], for the first `bytes` of the value.
#[inline(always)]
pub(crate) fn prefetch_bytes<T>(pointer: *const T, bytes: usize) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: a hint that reads nothing.
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        for line in 0..bytes.div_ceil(64) {
            _mm_prefetch::<_MM_HINT_T0>(pointer.cast::<i8>().wrapping_add(64 * line));
        }
        // An unaligned point reaches into one more cache line.
        _mm_prefetch::<_MM_HINT_T0>(pointer.cast::<i8>().wrapping_add(bytes - 1));
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = (pointer, bytes);
}
