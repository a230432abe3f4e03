//! Checks the sums that a device computes.
//!
//! A damaged point or a wrong field operation takes a sum off the curve, so one check covers a whole span. The host then reads the
//! points again. If one is bad, the file is damaged. If all are good, the device was wrong, and blst repeats the MSM.

use std::sync::Arc;

use rayon::prelude::*;

use crate::arithmetic::{Arithmetic, Curve};
use crate::buffer::Buffer;
use crate::chunks::Chunk;
use crate::cpu_msm::cpu_msm;
use crate::device::{Device, Proving};
use crate::error::{ProveError, bad_parameters};
use crate::kernels::OnGpu;
use crate::parameters::Loaded;

/// The sum of one span. If blst has to repeat it, `fault` gets a description, unless it already has one.
pub(crate) fn checked_sum<P: OnGpu, D: Device>(
    device: &mut D,
    proving: &Proving<'_>,
    span: &[Chunk],
    fault: &mut Option<String>,
) -> Result<P::Sum, D::Error> {
    if let Some(sum) = device.msm::<P>(span)?.filter(is_on_curve::<P>) {
        return Ok(sum);
    }
    let description = format!("{} gave a wrong sum of {}", device.name(), place(span));
    let load = &mut |chunk: &Chunk| checked_points::<P>(proving, chunk);
    // A damaged file must fail before the slow repeat, which checks the first chunk itself.
    span[1..]
        .iter()
        .try_for_each(|chunk| load(chunk).map(drop))?;
    let values = device.values(span)?;
    let sum = cpu_msm::<P>(proving, Arithmetic::Plain, span, load, &values, &|_| 0)?;
    if !is_on_curve::<P>(&sum) {
        return Err(ProveError::Arithmetic(format!("{description}, and so did blst")).into());
    }
    fault.get_or_insert(description);
    Ok(sum)
}

/// The chunk's points in blst's form, if all are on the curve. They are a copy, because resident points must keep their form.
fn checked_points<P: Curve>(proving: &Proving<'_>, chunk: &Chunk) -> Loaded {
    let points = proving.load(chunk)?;
    let arithmetic = proving.parameters.options.arithmetic;
    let mut copy = Buffer::new::<P>(chunk.points.len())?;
    let pairs = points.view::<P>().par_iter().zip(copy.view_mut::<P>());
    pairs.for_each(|(point, copied)| {
        *copied = *point;
        arithmetic.export(copied);
    });
    if !copy.view::<P>().par_iter().all(P::is_on_curve) {
        let place = place(std::slice::from_ref(chunk));
        return Err(bad_parameters(format!(
            "one of {place} is not on the curve"
        )));
    }
    Ok(Arc::new(copy))
}

fn place(span: &[Chunk]) -> String {
    let points = span[0].points.start..span[span.len() - 1].points.end;
    format!("the points {points:?} of query {:?}", span[0].query)
}

fn is_on_curve<P: Curve>(sum: &P::Sum) -> bool {
    P::to_affine(sum).is_none_or(|sum| sum.is_on_curve())
}
