//! The buckets of an MSM. Each bucket is one affine point, and additions run in batches that share an inversion.

use std::collections::HashMap;

use crate::base_field::reduce_fully;
use crate::batch::{BATCH, Batch};
use crate::bucket_set::{BucketSet, Flags, Points};
use crate::group::Affine;
use crate::lanes::{Addition, Lanes};

/// Most terms that may wait for a busy bucket. Repeated values arrive by the hundred within one batch, and each bucket that
/// overflows costs an inversion. Without a bound, the list could grow as long as the circuit.
const DEFERRED: usize = 4096;

/// Buckets whose indices agree modulo this number share a busy flag, so that the flags stay in the smallest cache.
const BUSY_FLAGS: usize = 1 << 16;

/// The buckets of one task. The unsafe methods require that the CPU supports `L` and that all points are in `L`'s form.
pub(crate) struct Buckets<'a, L: Lanes> {
    set: BucketSet<L::Point>,
    /// The buckets that the current batch may add to.
    busy: Flags,
    batch: Batch<L>,
    batch_limit: usize,
    /// Terms whose bucket was busy. They are retried after the next flush.
    deferred: Vec<(&'a L::Point, i32)>,
    /// Jacobian sums of the terms that did not fit into `deferred`, by bucket.
    overflow: HashMap<usize, <L::Point as Affine>::Sum>,
}

impl<'a, P: Affine, L: Lanes<Point = P>> Buckets<'a, L> {
    pub(crate) fn new(set: BucketSet<P>) -> Self {
        let count = set.count;
        Self {
            set,
            busy: Flags::new(count.min(BUSY_FLAGS)),
            batch: Batch::new(),
            // With few buckets, a large batch would make most of them busy.
            batch_limit: BATCH.min(count / 8).max(L::COUNT),
            deferred: Vec::new(),
            overflow: HashMap::new(),
        }
    }

    /// Adds `base` to bucket |digit| - 1, negated if the digit is negative. A zero digit adds nothing.
    #[inline(always)]
    pub(crate) unsafe fn add(&mut self, base: &'a P, digit: i32) {
        if digit == 0 {
            return;
        }
        self.enqueue(base, digit);
        if self.batch.additions.len() >= self.batch_limit {
            self.flush();
        }
    }

    #[inline(always)]
    unsafe fn enqueue(&mut self, base: &'a P, digit: i32) {
        let bucket = digit.unsigned_abs() as usize - 1;
        let (target, negative) = (self.set.points.at(bucket), digit < 0);
        if !self.set.filled.get(bucket) {
            self.set.filled.replace(bucket, true);
            // The bucket is probably not in the cache, so reading it back would stall the CPU.
            let mut point = *base;
            if negative {
                point.negate();
            }
            *target = point;
        } else if !self.busy.replace(bucket % BUSY_FLAGS, true) {
            self.batch.additions.push(Addition {
                target,
                source: base,
                negative,
            });
        } else if self.deferred.len() < DEFERRED {
            self.deferred.push((base, digit));
        } else {
            self.add_to_overflow(base, digit);
        }
    }

    #[inline(never)]
    fn add_to_overflow(&mut self, base: &P, digit: i32) {
        let mut point = *base;
        L::export(&mut point);
        if digit < 0 {
            point.negate();
        }
        let bucket = digit.unsigned_abs() as usize - 1;
        let sum = self.overflow.entry(bucket).or_insert_with(P::infinity);
        P::add_point(sum, &point);
    }

    /// Runs the batch and starts the next one with the deferred terms.
    unsafe fn flush(&mut self) {
        self.busy.clear();
        self.batch.flush();
        for &vanished in &self.batch.vanished {
            self.set
                .filled
                .replace(self.set.points.index_of(vanished), false);
        }
        for (base, digit) in std::mem::take(&mut self.deferred) {
            self.enqueue(base, digit);
        }
    }

    /// Completes all pending additions.
    unsafe fn finish(&mut self) {
        for _ in 0..4 {
            self.flush();
        }
        // The remaining terms crowd into a few buckets, so batches would be too small to pay for their inversion.
        for (base, digit) in std::mem::take(&mut self.deferred) {
            self.add_to_overflow(base, digit);
        }
        self.flush();
        for (bucket, mut sum) in self.overflow.drain() {
            if self.set.filled.replace(bucket, false) {
                let mut point = *self.set.points.at(bucket);
                L::export(&mut point);
                P::add_point(&mut sum, &point);
            }
            if let Some(mut point) = P::to_affine(&sum) {
                L::import(&mut point);
                *self.set.points.at(bucket) = point;
                self.set.filled.replace(bucket, true);
            }
        }
    }

    /// Completes all additions.
    pub(crate) unsafe fn into_set(mut self) -> BucketSet<P> {
        self.finish();
        self.set
    }

    /// Each bucket's point, fully reduced so that it can serve as a base. `None` is the point at infinity.
    pub(crate) unsafe fn into_points(self) -> impl Iterator<Item = Option<P>> {
        let BucketSet {
            count,
            points,
            filled,
        } = self.into_set();
        (0..count).map(move |bucket| {
            let mut point = *points.at(bucket);
            point.elements().iter_mut().for_each(reduce_fully);
            filled.get(bucket).then_some(point)
        })
    }

    /// The bucket reduction: Σ (index + 1) · bucket. The running sums of many segments advance together, so that they can be batched.
    pub(crate) unsafe fn weighted_sum(mut self) -> P::Sum {
        self.finish();
        let batch = &mut self.batch;
        let buckets = self.set.count;
        let segments = (buckets / 32).clamp(buckets.min(16), 256);
        let length = buckets / segments;
        let mut sums = Segments::<P>::new(segments);
        let mut sums_of_sums = Segments::<P>::new(segments);
        for offset in (0..length).rev() {
            for segment in 0..segments {
                let bucket = segment * length + offset;
                if self.set.filled.get(bucket) {
                    sums.add(segment, self.set.points.at(bucket), batch);
                }
            }
            sums.flush(batch);
            for segment in 0..segments {
                if sums.present[segment] {
                    sums_of_sums.add(segment, sums.points.at(segment), batch);
                }
            }
            sums_of_sums.flush(batch);
        }
        // Σ sums_of_sums + length · Σ segment · sums
        let mut running = P::infinity();
        let mut weighted = P::infinity();
        let mut total = P::infinity();
        for segment in (0..segments).rev() {
            sums_of_sums.add_to::<L>(segment, &mut total);
            if segment > 0 {
                sums.add_to::<L>(segment, &mut running);
                P::add(&mut weighted, &running);
            }
        }
        P::double(&mut weighted, length.trailing_zeros() as usize);
        P::add(&mut total, &weighted);
        total
    }
}

/// One running sum per segment.
struct Segments<P> {
    points: Points<P>,
    present: Vec<bool>,
}

impl<P: Affine> Segments<P> {
    fn new(count: usize) -> Self {
        Self {
            points: Points::new(count),
            present: vec![false; count],
        }
    }

    #[inline(always)]
    unsafe fn add<L: Lanes<Point = P>>(
        &mut self,
        segment: usize,
        point: *const P,
        batch: &mut Batch<L>,
    ) {
        if self.present[segment] {
            batch.additions.push(Addition {
                target: self.points.at(segment),
                source: point,
                negative: false,
            });
        } else {
            *self.points.at(segment) = *point;
            self.present[segment] = true;
        }
    }

    unsafe fn flush<L: Lanes<Point = P>>(&mut self, batch: &mut Batch<L>) {
        batch.flush();
        for &vanished in &batch.vanished {
            self.present[self.points.index_of(vanished)] = false;
        }
    }

    unsafe fn add_to<L: Lanes<Point = P>>(&self, segment: usize, sum: &mut P::Sum) {
        if self.present[segment] {
            let mut point = *self.points.at(segment);
            L::export(&mut point);
            P::add_point(sum, &point);
        }
    }
}
