//! Lists the GPUs available to bellperson.

use post_prover::Kernels;

/// True if the build includes bellperson's GPU code.
pub const HAS_GPU_CODE: bool = cfg!(feature = "gpu");

/// A GPU visible to this process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gpu {
    /// The model name reported by the driver.
    pub name: String,
    /// The device's UUID.
    pub id: String,
    /// Total memory in bytes.
    pub memory: u64,
    /// The major compute capability, such as 8 for Ampere. `None` if only OpenCL can use the device.
    pub cuda_capability: Option<u32>,
}

/// The GPUs in driver order. Empty without GPU code, without a working driver, or with `BELLMAN_NO_GPU`. The first call
/// initializes the driver and opens a context on each device.
pub fn gpus() -> Vec<Gpu> {
    #[cfg(feature = "gpu")]
    if !is_disabled() {
        return rust_gpu_tools::Device::all()
            .iter()
            .map(|device| Gpu {
                name: device.name(),
                id: device.unique_id().to_string(),
                memory: device.memory(),
                #[cfg(feature = "cuda")]
                cuda_capability: device.cuda_device().map(|cuda| cuda.compute_capability().0),
                #[cfg(not(feature = "cuda"))]
                cuda_capability: None,
            })
            .collect();
    }
    Vec::new()
}

/// bellperson's kernels. Call it only if [`gpus`] has found a device.
pub fn bellperson_kernels() -> Box<dyn Kernels> {
    #[cfg(feature = "gpu")]
    return Box::<crate::kernels::Bellperson>::default();
    #[cfg(not(feature = "gpu"))]
    unreachable!("a build without GPU code finds no device")
}

/// Reads `BELLMAN_NO_GPU` as bellperson does.
#[cfg(feature = "gpu")]
fn is_disabled() -> bool {
    std::env::var("BELLMAN_NO_GPU").is_ok_and(|value| value != "0")
}
