//! Compiles `kernels.cu` with nvcc.

fn main() {
    println!("cargo:rerun-if-changed=src/kernels.cu");
    sppark::build::ccmd()
        .define("FEATURE_BLS12_381", None)
        .define("__BLST_PORTABLE__", None)
        .warnings(false)
        .file("src/kernels.cu")
        .compile("sppark_kernels");
}
