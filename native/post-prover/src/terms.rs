//! Pairs a chunk's points with the private variables of its sector blocks, and merges terms with equal scalars.
//!
//! Merging a term costs one addition, where the MSM would spend one per window.

use std::borrow::Cow;
use std::ops::Range;

use rayon::prelude::*;

use crate::buckets::Buckets;
use crate::lanes::{Curve, Kernel, Lanes};
use crate::msm::{MergeEqual, Terms};
use crate::{Affine, Arithmetic, Signed};

/// Positions of a block that one task sums over the padding.
const COLUMNS: usize = 2048;

/// Consecutive sector blocks in one query.
pub(crate) struct Blocks<'a, P> {
    pub(crate) points: &'a [P],
    /// Each block's private variables.
    pub(crate) variables: Vec<&'a [Signed]>,
    /// The variables of a block that have a point. `None` means all.
    pub(crate) offsets: Option<&'a [u32]>,
}

impl<'a, P: Curve> Blocks<'a, P> {
    /// One term per point.
    pub(crate) fn unmerged(&self) -> Vec<Terms<'a, P>> {
        let blocks = (0..self.variables.len()).into_par_iter();
        blocks.map(|index| self.block(index)).collect()
    }

    /// Merges the blocks from `repeated` on, which must be equal, into one. Then merges equal scalars within each block: a sector's
    /// paths share their upper hashes, and selections copy values. The points must have no multiples.
    pub(crate) fn merged(&self, repeated: usize, arithmetic: Arithmetic) -> Vec<Terms<'a, P>> {
        let count = self.variables.len();
        let merge = |index| {
            let mut block = match index == repeated && index + 1 < count {
                true => self.sum_from(index, arithmetic),
                false => self.block(index),
            };
            let merged = arithmetic.run(MergeEqual {
                points: &block.points,
                scalars: block.scalars.to_mut(),
            });
            [block, Terms::owned(merged)]
        };
        (0..count.min(repeated + 1))
            .into_par_iter()
            .flat_map_iter(merge)
            .collect()
    }

    fn width(&self) -> usize {
        self.points.len() / self.variables.len()
    }

    fn block(&self, index: usize) -> Terms<'a, P> {
        let variables = self.variables[index];
        Terms {
            points: self.points[index * self.width()..][..self.width()].into(),
            scalars: match self.offsets {
                Some(offsets) => offsets.iter().map(|&i| variables[i as usize]).collect(),
                None => Cow::Borrowed(variables),
            },
        }
    }

    fn sum_from(&self, first: usize, arithmetic: Arithmetic) -> Terms<'a, P> {
        let width = self.width();
        let points = &self.points[first * width..];
        let sum = |start| {
            let columns = start..width.min(start + COLUMNS);
            arithmetic.run(SumColumns {
                points,
                width,
                columns,
            })
        };
        let sums: Vec<_> = (0..width)
            .into_par_iter()
            .step_by(COLUMNS)
            .map(sum)
            .collect();
        let scalars = self.block(first).scalars;
        let terms = sums.into_iter().flatten().zip(&*scalars);
        Terms::owned(
            terms
                .filter_map(|(sum, scalar)| Some((sum?, *scalar)))
                .unzip(),
        )
    }
}

/// Sums some columns of a matrix of points. `None` is the point at infinity.
struct SumColumns<'a, P> {
    points: &'a [P],
    width: usize,
    columns: Range<usize>,
}

impl<P: Affine> Kernel<P> for SumColumns<'_, P> {
    type Output = Vec<Option<P>>;

    #[inline(always)]
    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output {
        let mut buckets = Buckets::<L>::new(self.columns.len());
        for row in self.points.chunks(self.width) {
            for (point, bucket) in row[self.columns.clone()].iter().zip(1..) {
                buckets.add(point, bucket);
            }
        }
        buckets.into_points().collect()
    }
}
