//! Compiles `kernels.cu` with nvcc. For tests, `POSTER_SPPARK_EMULATION` names headers that replace sppark's device code.

use std::env;

fn main() {
    println!("cargo:rerun-if-changed=src/kernels.cu");
    println!("cargo:rerun-if-env-changed=POSTER_SPPARK_EMULATION");
    env::var("POSTER_SPPARK_EMULATION")
        .map_or_else(|_| sppark::build::ccmd(), emulation)
        .define("FEATURE_BLS12_381", None)
        .define("__BLST_PORTABLE__", None)
        .warnings(false)
        .file("src/kernels.cu")
        .compile("sppark_kernels");
}

fn emulation(headers: String) -> cc::Build {
    println!("cargo:rerun-if-changed={headers}");
    let mut build = cc::Build::new();
    build.cpp(true).flag("-xc++").include(headers);
    for name in ["DEP_SPPARK_ROOT", "DEP_BLST_C_SRC"] {
        build.include(env::var(name).expect("the dependency exports its headers"));
    }
    build
}
