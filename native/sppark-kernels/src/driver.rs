//! Asks NVIDIA's driver for its version, and why it offers no device. rust-gpu-tools only logs that error, and turns every
//! code above 801 into "unknown error". That includes a version mismatch.

use std::ffi::{CStr, c_char, c_int, c_uint, c_void};
use std::ptr;

// The worker links libcuda through bellperson.
unsafe extern "C" {
    fn cuInit(flags: c_uint) -> c_int;
    fn cuDeviceGet(device: &mut c_int, ordinal: c_int) -> c_int;
    fn cuCtxCreate_v2(context: &mut *mut c_void, flags: c_uint, device: c_int) -> c_int;
    fn cuCtxDestroy_v2(context: *mut c_void) -> c_int;
    fn cuGetErrorString(code: c_int, text: &mut *const c_char) -> c_int;
    fn cuDriverGetVersion(version: &mut c_int) -> c_int;
}

/// The newest CUDA version that the driver supports, such as 12040 for 12.4.
pub fn driver_version() -> Option<i32> {
    let mut version = 0;
    // SAFETY: the call only writes `version`.
    check(unsafe { cuDriverGetVersion(&mut version) }).ok()?;
    Some(version)
}

/// Opens and closes a context on the first visible GPU. Fails with the driver's code and text.
pub fn check_driver() -> Result<(), String> {
    let (mut device, mut context) = (0, ptr::null_mut());
    // SAFETY: each handle comes from the successful call before it.
    unsafe {
        check(cuInit(0))?;
        check(cuDeviceGet(&mut device, 0))?;
        check(cuCtxCreate_v2(&mut context, 0, device))?;
        check(cuCtxDestroy_v2(context))
    }
}

fn check(code: c_int) -> Result<(), String> {
    if code == 0 {
        return Ok(());
    }
    let mut text = ptr::null();
    // SAFETY: the call only writes `text`.
    unsafe { cuGetErrorString(code, &mut text) };
    if text.is_null() {
        return Err(format!("CUDA error {code}"));
    }
    // SAFETY: the driver has returned a static C string.
    let text = unsafe { CStr::from_ptr(text) }.to_string_lossy();
    Err(format!("CUDA error {code}: {text}"))
}
