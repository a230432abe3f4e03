//! Lists the GPUs available to bellperson.

/// True if the build includes bellperson's GPU code.
pub const HAS_GPU_CODE: bool = cfg!(feature = "cuda");

/// A GPU visible to this process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gpu {
    /// The model name reported by the driver.
    pub name: String,
    /// The device's UUID.
    pub id: String,
}

/// The GPUs in driver order. Empty without GPU code, without a working driver, or with `BELLMAN_NO_GPU`. The first call
/// initializes the driver and opens a context on each device.
pub fn gpus() -> Vec<Gpu> {
    #[cfg(feature = "cuda")]
    if !is_disabled() {
        return rust_gpu_tools::Device::all()
            .iter()
            .map(|device| Gpu {
                name: device.name(),
                id: device.unique_id().to_string(),
            })
            .collect();
    }
    Vec::new()
}

/// Reads `BELLMAN_NO_GPU` as bellperson does.
#[cfg(feature = "cuda")]
fn is_disabled() -> bool {
    std::env::var("BELLMAN_NO_GPU").is_ok_and(|value| value != "0")
}
