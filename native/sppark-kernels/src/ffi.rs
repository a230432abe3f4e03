//! The entry points of `kernels.cu`.

use std::ffi::c_void;

use blstrs::Scalar;
use post_prover::{Address, CardResult};
use sppark::Error;

// These touch only the card's memory, where a wrong address is an error of the call.
unsafe extern "C" {
    pub safe fn poster_cuda_toolkit() -> i32;
    pub safe fn poster_open() -> Error;
    pub safe fn poster_free_bytes(free_bytes: &mut usize) -> Error;
    pub safe fn poster_allocate(start: &mut Address, bytes: usize) -> Error;
    pub safe fn poster_free(start: Address) -> Error;
    pub safe fn poster_trim() -> Error;
    pub safe fn poster_allocate_pinned(start: &mut *mut Scalar, bytes: usize) -> Error;
    pub safe fn poster_zero(start: Address, bytes: usize) -> Error;
    pub safe fn poster_decode(
        points: Address,
        count: u32,
        in_g2: bool,
        found_zero: Address,
    ) -> Error;
    pub safe fn poster_sum_rows(points: Address, width: u32, rows: u32, in_g2: bool) -> Error;
    pub safe fn poster_gather(
        to: Address,
        from: Address,
        offsets: Address,
        width: u32,
        stride: u32,
        count: u32,
    ) -> Error;
    pub safe fn poster_multiply(product: Address, a: Address, b: Address, count: u32) -> Error;
    pub safe fn poster_subtract_and_scale(
        a: Address,
        c: Address,
        factor: &Scalar,
        count: u32,
    ) -> Error;
    pub safe fn poster_fft(values: Address, log_size: u32, inverse: bool, coset: bool) -> Error;
}

// These also access the host's memory.
unsafe extern "C" {
    pub fn poster_upload(to: Address, from: *const c_void, bytes: usize) -> Error;
    pub fn poster_download(to: *mut c_void, from: Address, bytes: usize) -> Error;
    pub fn poster_msm(
        sum: *mut c_void,
        points: Address,
        scalars: Address,
        count: usize,
        sized_for: usize,
        in_g2: bool,
        is_on_card: bool,
    ) -> Error;
}

pub fn check(status: Error) -> CardResult {
    match status.code {
        0 => Ok(()),
        _ => Err(format!("sppark: {status}")),
    }
}
