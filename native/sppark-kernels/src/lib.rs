//! The CUDA kernels of sppark, on which SupraSeal is built. Unlike SupraSeal, we also run the G2 MSM on the device.
//!
//! sppark's host types have blst's layout, so points and field elements are passed without conversion.

mod card;
mod driver;
mod ffi;
mod host;
mod msm;

pub use driver::{check_driver, driver_version};

/// Runs on the first visible GPU, which must be Volta or newer.
#[derive(Clone, Copy)]
pub struct Sppark;

impl Sppark {
    /// Loads the kernels. The first call can take minutes if the driver has to compile them for this card.
    pub fn open() -> Result<Self, String> {
        ffi::check(ffi::poster_open())?;
        Ok(Self)
    }
}

/// The CUDA version that compiled the kernels, such as 12060 for 12.6.
pub fn toolkit_version() -> i32 {
    ffi::poster_cuda_toolkit()
}
