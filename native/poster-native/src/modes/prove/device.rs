//! Detects GPU fallback. bellperson falls back to the CPU with only a log line, and a 32 GiB partition then takes
//! hours.

use std::sync::{Arc, Mutex, PoisonError};

use proofs_core::{Gpu, gpus};
use serde_json::Value;

use crate::job_error::{Code, JobError};
use crate::logger::LibraryLine;
use crate::output::Output;
use crate::system::exit;

/// Exit code after a fallback under `--gpu`. Exiting is the only way to interrupt bellperson.
const EXIT_FALLBACK: i32 = 3;

/// The GPUs of this process.
pub struct Devices {
    gpus: Vec<Gpu>,
    /// Fail a proof that falls back to the CPU.
    required: bool,
    error: Option<String>,
}

impl Devices {
    /// Lists the GPUs.
    pub fn open(required: bool) -> Self {
        let gpus = gpus();
        let error = (required && gpus.is_empty()).then(driver_error).flatten();
        Self {
            gpus,
            required,
            error,
        }
    }

    /// The driver's reason why a required GPU is missing.
    pub fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// In the driver's order.
    pub fn gpus(&self) -> &[Gpu] {
        &self.gpus
    }

    /// What the node needs to tell whether the driver is new enough for this build. Null without a CUDA device.
    pub fn cuda_versions(&self) -> Value {
        #[cfg(feature = "cuda")]
        if let Some(capability) = self.gpus.first().and_then(|gpu| gpu.cuda_capability) {
            return serde_json::json!({
                "toolkit": sppark_kernels::toolkit_version(),
                "driver": sppark_kernels::driver_version(),
                "capability": capability,
            });
        }
        Value::Null
    }

    /// Fails if a GPU is required but missing.
    pub fn check(&self) -> Result<(), JobError> {
        if self.required && self.gpus.is_empty() {
            let cause = self
                .error()
                .map_or_else(String::new, |error| format!(" ({error})"));
            let reason = format!("the driver shows no GPU to this process{cause}");
            return Err(JobError::new(Code::NoGpu, reason));
        }
        Ok(())
    }

    /// Starts watching one proof.
    pub fn watch(&self, job: u32, output: &Arc<Output>) -> Arc<Watch> {
        Arc::new(Watch {
            required: self.required,
            job,
            output: Arc::clone(output),
            seen: Mutex::default(),
        })
    }
}

fn driver_error() -> Option<String> {
    #[cfg(feature = "cuda")]
    return sppark_kernels::check_driver().err();
    #[cfg(not(feature = "cuda"))]
    None
}

/// Watches bellperson's GPU events during one proof.
pub struct Watch {
    required: bool,
    job: u32,
    output: Arc<Output>,
    seen: Mutex<Seen>,
}

/// The kernels loaded so far, and the first reason for a fallback.
#[derive(Default)]
pub struct Seen {
    fft_kernels: usize,
    msm_kernels: usize,
    fallback: Option<String>,
}

impl Seen {
    /// Records an event. Returns the reason if the proof has fallen back to the CPU.
    pub fn take(&mut self, line: &LibraryLine) -> Option<&str> {
        match line {
            LibraryLine::SynthesisEnd | LibraryLine::BeforeKernel => {}
            LibraryLine::FftKernel => self.fft_kernels += 1,
            LibraryLine::MsmKernel => self.msm_kernels += 1,
            LibraryLine::Fallback(reason) | LibraryLine::DriverPanic(reason) => {
                self.fallback.get_or_insert_with(|| reason.clone());
            }
        }
        // The FFTs run first, and bellperson logs nothing if their kernel fails to load.
        if self.fft_kernels == 0 && self.msm_kernels > 0 {
            self.fallback
                .get_or_insert_with(|| "the FFTs did not run on the GPU".to_string());
        }
        self.fallback.as_deref()
    }

    /// Whether the FFTs and the MSMs over both groups all ran on a GPU.
    pub fn was_on_gpu(&self) -> bool {
        self.fallback.is_none() && self.fft_kernels > 0 && self.msm_kernels > 1
    }
}

impl Watch {
    /// Records an event. After a fallback under `--gpu`, fails the job and exits.
    pub fn take(&self, line: &LibraryLine) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(reason) = seen.take(line) {
            self.on_gpu_failure(reason);
        }
    }

    /// Under `--gpu`, fails the job and exits. A new process also gets a new driver context.
    pub fn on_gpu_failure(&self, reason: &str) {
        if self.required {
            self.output
                .failed(self.job, &JobError::new(Code::GpuFallback, reason));
            exit(EXIT_FALLBACK);
        }
    }

    /// Whether the whole proof was made on a GPU.
    pub fn was_on_gpu(&self) -> bool {
        self.seen
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .was_on_gpu()
    }
}
