//! Logs to stderr, and detects events that bellperson reports only through its log or a panic.

use std::env;
use std::panic;
use std::sync::{Arc, Mutex, PoisonError};

use log::{LevelFilter, Log, Metadata, Record};

/// Events parsed from bellperson 0.27's log. The tests in `test/gpu` pin the wording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LibraryLine {
    /// Synthesis has ended, and the FFTs begin.
    SynthesisEnd,
    /// The FFTs or an MSM are about to start, and no kernel is running.
    BeforeKernel,
    /// An FFT kernel was loaded on the GPU.
    FftKernel,
    /// An MSM kernel was loaded on the GPU.
    MsmKernel,
    /// bellperson fell back to the CPU.
    Fallback(String),
    /// A call of the CUDA driver failed, and the process is about to abort.
    DriverPanic(String),
}

type Listener = Arc<dyn Fn(LibraryLine) + Send + Sync>;

struct Logger {
    level: LevelFilter,
}

static LISTENER: Mutex<Option<Listener>> = Mutex::new(None);

/// Installs the logger; the level comes from `POSTER_NATIVE_LOG`.
pub fn install() {
    let level = match env::var("POSTER_NATIVE_LOG").as_deref() {
        Ok("error") => LevelFilter::Error,
        Ok("info") => LevelFilter::Info,
        Ok("debug") => LevelFilter::Debug,
        _ => LevelFilter::Warn,
    };
    if log::set_boxed_logger(Box::new(Logger { level })).is_ok() {
        // The events are logged down to level debug, so they must reach the logger even when that level is not printed.
        log::set_max_level(LevelFilter::Debug);
    }
    watch_driver_panics();
}

/// After a fault of the device, every CUDA call fails. rustacuda's destructors then panic one after another, which aborts the
/// process before any `catch_unwind`. Only the hook sees the error in time.
fn watch_driver_panics() {
    let print = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        print(info);
        let file = info.location().map_or("", |location| location.file());
        if file.contains("rustacuda") || file.contains("rust-gpu-tools") {
            let text = info.payload().downcast_ref::<String>();
            let text = text.map_or("no message", String::as_str);
            notify(LibraryLine::DriverPanic(format!(
                "the GPU's driver failed: {text}"
            )));
        }
    }));
}

fn notify(line: LibraryLine) {
    let listener = LISTENER
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone();
    if let Some(listener) = listener {
        listener(line);
    }
}

/// Replaces the listener. It is called by the thread that the line comes from.
pub fn on_library_line(listener: Option<Listener>) {
    *LISTENER.lock().unwrap_or_else(PoisonError::into_inner) = listener;
}

/// Parses a log record into an event.
fn recognise(target: &str, text: &str) -> Option<LibraryLine> {
    if target.starts_with("bellperson::groth16::prover") {
        if text.starts_with("multiexp ") {
            return Some(LibraryLine::BeforeKernel);
        }
        return text
            .starts_with("synthesis time")
            .then_some(LibraryLine::SynthesisEnd);
    }
    if !target.starts_with("bellperson::gpu") {
        return None;
    }
    match text {
        "GPU is available for FFT!" => Some(LibraryLine::BeforeKernel),
        "GPU FFT kernel instantiated!" => Some(LibraryLine::FftKernel),
        "GPU Multiexp kernel instantiated!" => Some(LibraryLine::MsmKernel),
        _ if text.starts_with("Cannot instantiate GPU") || text.contains("Falling back to CPU") => {
            Some(LibraryLine::Fallback(text.to_string()))
        }
        _ => None,
    }
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.level() <= self.level || metadata.target().starts_with("bellperson::")
    }

    fn log(&self, record: &Record<'_>) {
        if record.target().starts_with("bellperson::")
            && let Some(line) = recognise(record.target(), &record.args().to_string())
        {
            notify(line);
        }
        if record.level() <= self.level {
            eprintln!("{} {}: {}", record.level(), record.target(), record.args());
        }
    }

    fn flush(&self) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines() {
        let gpu = "bellperson::gpu::locks";
        for (target, text, expected) in [
            (
                "bellperson::groth16::prover",
                "synthesis time: 1s",
                Some(LibraryLine::SynthesisEnd),
            ),
            (
                gpu,
                "GPU FFT kernel instantiated!",
                Some(LibraryLine::FftKernel),
            ),
            (
                gpu,
                "GPU Multiexp kernel instantiated!",
                Some(LibraryLine::MsmKernel),
            ),
            (
                gpu,
                "GPU is available for FFT!",
                Some(LibraryLine::BeforeKernel),
            ),
            (gpu, "GPU is available for Multiexp!", None),
            ("elsewhere", "synthesis time: 1s", None),
        ] {
            assert_eq!(recognise(target, text), expected);
        }
        for text in [
            "Cannot instantiate GPU FFT kernel! Error: x",
            "GPU Multiexp failed! Falling back to CPU... Error: x",
        ] {
            let expected = LibraryLine::Fallback(text.to_string());
            assert_eq!(recognise(gpu, text), Some(expected));
        }
    }
}
