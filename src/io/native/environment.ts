/**
 * A provider's shell profile has variables for Lotus, and our worker is made of the same libraries. So they would apply
 * to it too: `BELLMAN_NO_GPU` hides its card, `BELLMAN_CPU_UTILIZATION` moves work to the CPU, and Lotus's
 * `RUSTFLAGS="-C target-cpu=native"` builds a binary that dies on an older CPU. This file keeps them out.
 */

/** The settings of rust-fil-proofs, bellperson and the crates beneath them. */
const LIBRARY_SETTINGS = /^(FIL_PROOFS|BELLMAN|BELLPERSON|EC_GPU|NEPTUNE|RUST_GPU_TOOLS)_/;
/** The flags of the C compilers, also in their forms for one target, and cargo's choice of a target or a profile. */
const COMPILER_SETTINGS = /^((HOST|TARGET)_)?(C|CXX|CPP)FLAGS(_|$)|^CARGO_(BUILD_TARGET$|PROFILE_)/;

/** What our own worker inherits. A third-party program gets the node's whole environment. */
export function workerEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
	return without(LIBRARY_SETTINGS, env);
}

/** What cargo inherits. Cached and released binaries must depend on their sources alone. */
export function buildEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
	// Cargo prefers this variable to RUSTFLAGS, and to every `rustflags` in the user's own config.
	return { ...without(COMPILER_SETTINGS, workerEnvironment(env)), CARGO_ENCODED_RUSTFLAGS: '' };
}

function without(names: RegExp, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
	return Object.fromEntries(Object.entries(env).filter(([name]) => !names.test(name)));
}
