//! Compiles `kernels.cu` with nvcc.

use std::process::Command;

/// sppark has no machine code for Hopper and for Blackwell's server cards. The driver would compile its PTX at the first proof.
const FURTHER_TARGETS: [&str; 2] = ["90", "100"];

fn main() {
    println!("cargo:rerun-if-changed=src/kernels.cu");
    println!("cargo:rerun-if-changed=src/operands.cuh");
    let mut nvcc = sppark::build::ccmd();
    let known = Command::new(nvcc.get_compiler().path())
        .arg("--list-gpu-code")
        .output()
        .expect("nvcc starts");
    let known = String::from_utf8_lossy(&known.stdout);
    for target in FURTHER_TARGETS {
        if known.lines().any(|code| code == format!("sm_{target}")) {
            nvcc.flag("-gencode")
                .flag(format!("arch=compute_{target},code=sm_{target}"));
        }
    }
    nvcc.define("FEATURE_BLS12_381", None)
        .define("__BLST_PORTABLE__", None)
        .warnings(false)
        .file("src/kernels.cu")
        .compile("sppark_kernels");
}
