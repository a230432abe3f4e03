//! Pairs a chunk's points with the private variables of its sector blocks, and merges terms with equal scalars.
//!
//! Merging a term costs one addition, where the MSM would spend one per window.

use std::borrow::Cow;
use std::ops::Range;

use rayon::prelude::*;

use crate::arithmetic::Curve;
use crate::bucket_set::BucketSet;
use crate::buckets::Buckets;
use crate::chunks::{Chunk, Scalars};
use crate::device::Proving;
use crate::lanes::{Kernel, Lanes};
use crate::msm::{MergeEqual, Terms};
use crate::params_file::Query;
use crate::{Affine, Arithmetic, Signed};

/// Positions of a block that one task sums over the padding.
const PADDING_COLUMNS: usize = 512;
/// Positions that one task merges across blocks.
const ACROSS_COLUMNS: usize = 128;

/// Pairs a chunk's points with its [values](Chunk::values). With an arithmetic, it merges the private variables that are equal.
pub(crate) fn chunk_terms<'a, P: Curve>(
    proving: &Proving<'_>,
    chunk: &Chunk,
    points: &'a [P],
    values: &'a [Signed],
    merge_with: Option<Arithmetic>,
) -> Vec<Terms<'a, P>> {
    let Scalars::Blocks(range) = &chunk.scalars else {
        return vec![Terms::borrowed(points, values)];
    };
    let blocks = Blocks {
        points,
        variables: values.chunks(proving.circuit.block_aux()).collect(),
        offsets: match chunk.query {
            Query::A => Some(&proving.density.a),
            Query::BG2 => Some(&proving.density.b),
            _ => None,
        },
    };
    match merge_with {
        Some(arithmetic) if proving.circuit.is_winning() => blocks.merged_across(arithmetic),
        Some(arithmetic) => {
            let repeated = range.len() - chunk.copies_from(proving.distinct) - 1;
            blocks.merged_within(repeated, arithmetic)
        }
        None => blocks.unmerged(),
    }
}

/// Consecutive sector blocks in one query.
struct Blocks<'a, 'd, P> {
    points: &'a [P],
    /// Each block's private variables.
    variables: Vec<&'a [Signed]>,
    /// The variables of a block that have a point. `None` means all.
    offsets: Option<&'d [u32]>,
}

impl<'a, P: Curve> Blocks<'a, '_, P> {
    /// One term per point.
    fn unmerged(&self) -> Vec<Terms<'a, P>> {
        let blocks = (0..self.variables.len()).into_par_iter();
        blocks.map(|index| self.block(index)).collect()
    }

    /// Merges the blocks from `repeated` on, which must be equal, into one. Then merges equal scalars within each block: a sector's
    /// paths share their upper hashes, and selections copy values.
    fn merged_within(&self, repeated: usize, arithmetic: Arithmetic) -> Vec<Terms<'a, P>> {
        let count = self.variables.len();
        let merge = |index| {
            let mut block = match index == repeated && index + 1 < count {
                true => self.sum_from(index, arithmetic),
                false => self.block(index),
            };
            let merged = arithmetic.run(MergeEqual {
                runs: vec![(&block.points, block.scalars.to_mut())],
            });
            [block, Terms::owned(merged)]
        };
        (0..count.min(repeated + 1))
            .into_par_iter()
            .with_max_len(1)
            .flat_map_iter(merge)
            .collect()
    }

    /// Merges equal scalars at nearby positions of all blocks. In WinningPoSt, each block holds one path of the same tree.
    fn merged_across(&self, arithmetic: Arithmetic) -> Vec<Terms<'a, P>> {
        let mut blocks = self.unmerged();
        blocks
            .par_iter_mut()
            .for_each(|block| _ = block.scalars.to_mut());
        let task = || MergeEqual { runs: Vec::new() };
        let count = blocks[0].scalars.len().div_ceil(ACROSS_COLUMNS);
        let mut tasks: Vec<_> = std::iter::repeat_with(task).take(count).collect();
        for Terms { points, scalars } in &mut blocks {
            let points = points.chunks(ACROSS_COLUMNS);
            let runs = points.zip(scalars.to_mut().chunks_mut(ACROSS_COLUMNS));
            tasks
                .iter_mut()
                .zip(runs)
                .for_each(|(task, run)| task.runs.push(run));
        }
        let tasks = tasks.into_par_iter().with_max_len(1);
        let merged: Vec<_> = tasks
            .map(|task| Terms::owned(arithmetic.run(task)))
            .collect();
        blocks.extend(merged);
        blocks
    }

    /// Points per block.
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
            let columns = start..width.min(start + PADDING_COLUMNS);
            arithmetic.run(SumColumns {
                points,
                width,
                columns,
            })
        };
        let sums: Vec<_> = (0..width)
            .into_par_iter()
            .step_by(PADDING_COLUMNS)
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

    unsafe fn run<L: Lanes<Point = P>>(self) -> Self::Output {
        let mut buckets = Buckets::<L>::new(BucketSet::new(self.columns.len()));
        for row in self.points.chunks(self.width) {
            let bases = row[self.columns.clone()].iter();
            for (point, bucket) in bases.zip(1..) {
                buckets.add(point, bucket);
            }
        }
        buckets.into_points().collect()
    }
}
