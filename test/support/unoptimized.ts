/** Optimizing these crates takes minutes and saves the tests seconds. The built-in prover is not among them. */
const CRATES = [
	...['storage-proofs-core', 'storage-proofs-porep', 'storage-proofs-post', 'storage-proofs-update'],
	...['bellperson', 'filecoin-proofs', 'proofs-core', 'test-setup', 'poster-native'],
	...['cl3', 'opencl3', 'fil-rustacuda', 'rust-gpu-tools', 'ec-gpu-gen'],
];

/** Cargo's arguments for a release build that finishes sooner. */
export const UNOPTIMIZED = CRATES.flatMap((name) => ['--config', `profile.release.package.${name}.opt-level=0`]);
