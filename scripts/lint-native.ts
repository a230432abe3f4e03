/** Runs rustfmt and Clippy. */
import { run } from './cargo.ts';

run('cargo', 'fmt', '--all', '--check');
run('cargo', 'fmt', '--check', '--manifest-path', '../test/conformance/upstream/Cargo.toml');
run('cargo', 'clippy', '--release', '--locked', '--all-targets', '--', '-D', 'warnings');
