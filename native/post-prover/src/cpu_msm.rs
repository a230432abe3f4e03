//! The MSM of a span on the CPU. Its chunks share their buckets.

use rayon::prelude::*;

use crate::arithmetic::{Arithmetic, Curve};
use crate::chunks::Chunk;
use crate::device::Proving;
use crate::msm::{Msm, Terms};
use crate::parameters::Loaded;
use crate::terms::chunk_terms;
use crate::windows::Windows;
use crate::{ProveError, Signed};

/// `load` gives a chunk's points in the form of `arithmetic`, and `work` the progress that the chunk reports. `values` are those of
/// the whole span.
pub(crate) fn cpu_msm<P: Curve>(
    proving: &Proving<'_>,
    arithmetic: Arithmetic,
    span: &[Chunk],
    load: &mut dyn FnMut(&Chunk) -> Loaded,
    mut values: &[Signed],
    work: &dyn Fn(&Chunk) -> usize,
) -> Result<P::Sum, ProveError> {
    let progress = proving.progress;
    let mut shared = None;
    for chunk in span {
        let points = load(chunk)?;
        let own = values.split_off(..chunk.values(proving.circuit).len());
        let own = own.expect("the span's values include the chunk's");
        let terms = chunk_terms::<P>(proving, chunk, points.view(), own, Some(arithmetic));
        let msm = shared.get_or_insert_with(|| {
            // The other chunks merge about as well as the first.
            let count = terms.par_iter().map(Terms::non_zero).sum::<usize>() * span.len();
            let threads = rayon::current_num_threads();
            let memory = proving.parameters.options.memory;
            let windows = Windows::new(count, size_of::<P>(), threads, memory);
            Msm::new(arithmetic, windows, span.len())
        });
        let work = work(chunk);
        msm.add(&terms, &|pieces| progress.advance(work / pieces));
        // Returning this much memory to the system is too slow for one thread.
        terms.into_par_iter().for_each(drop);
    }
    let msm = shared.expect("a span has a chunk");
    Ok(msm.sum(&|| progress.advance(0)))
}
