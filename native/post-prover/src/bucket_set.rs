//! The memory of an MSM's buckets, which can pass from one thread to another.

use std::any::Any;

use crate::buffer::Buffer;
use crate::group::Affine;

/// Random accesses to this many bytes of buckets need huge pages. Smaller sets reuse heap memory, which saves page faults.
const HUGE_PAGES_FROM: usize = 4 << 20;

/// Buckets to which no addition is pending.
pub(crate) struct BucketSet<P> {
    pub(crate) count: usize,
    pub(crate) points: Points<P>,
    /// The buckets that hold a point.
    pub(crate) filled: Flags,
}

impl<P: Affine> BucketSet<P> {
    pub(crate) fn new(count: usize) -> Self {
        Self {
            count,
            points: Points::new(count),
            filled: Flags::new(count),
        }
    }
}

/// One bit per bucket. A byte per bucket would not stay in the cache beside the points.
pub(crate) struct Flags(Vec<u64>);

impl Flags {
    pub(crate) fn new(count: usize) -> Self {
        Self(vec![0; count.div_ceil(64)])
    }

    #[inline(always)]
    pub(crate) fn get(&self, index: usize) -> bool {
        self.0[index / 64] >> (index % 64) & 1 == 1
    }

    /// Returns the previous value.
    #[inline(always)]
    pub(crate) fn replace(&mut self, index: usize, value: bool) -> bool {
        let previous = self.get(index);
        self.0[index / 64] ^= u64::from(previous != value) << (index % 64);
        previous
    }

    pub(crate) fn clear(&mut self) {
        self.0.fill(0);
    }
}

/// Zeroed points that are reached only through raw pointers. A reference to them would invalidate the pointers that a batch holds.
pub(crate) struct Points<P> {
    start: *mut P,
    _owner: Box<dyn Any + Send>,
}

// SAFETY: the pointer leads into memory that the value owns.
unsafe impl<P: Affine> Send for Points<P> {}

impl<P: Affine> Points<P> {
    pub(crate) fn new(count: usize) -> Self {
        let bytes = count * size_of::<P>();
        if bytes < HUGE_PAGES_FROM {
            let mut points = vec![P::ZERO; count];
            return Self {
                start: points.as_mut_ptr(),
                _owner: Box::new(points),
            };
        }
        let mut memory = Buffer::new::<u8>(bytes).unwrap_or_else(|error| panic!("{error}"));
        Self {
            start: memory.view_mut::<u8>().as_mut_ptr().cast(),
            _owner: Box::new(memory),
        }
    }

    /// Callers keep the index below the count.
    #[inline(always)]
    pub(crate) fn at(&self, index: usize) -> *mut P {
        self.start.wrapping_add(index)
    }

    #[inline(always)]
    pub(crate) unsafe fn index_of(&self, point: *mut P) -> usize {
        point.offset_from_unsigned(self.start)
    }
}
