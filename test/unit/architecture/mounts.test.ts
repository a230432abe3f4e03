import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sources } from './sources.ts';

/** The parts of a running node that get paths from the config. */
const WATCHED =
	/^(node\/(proving|programs(?!.*\/discovery\/)|monitoring|base\/config)|miner-protocols|io\/(chain|params))\//;

/** The files that may use Node's shared I/O threads, and why. */
const DIRECT: Readonly<Record<string, string>> = {
	'io/params/part-file.ts': 'downloads, before the node starts',
	'io/params/source.ts': 'downloads, before the node starts',
	'miner-protocols/storage/check-vanilla.ts': 'the home',
	'node/monitoring/observations/members/rescue-means.ts': 'the home',
	'node/monitoring/observations/rehearsal/home.ts': 'the home',
	'node/programs/common/listeners.ts': '/proc',
	'node/programs/common/pinned-repo.ts': 'discovery, before the node starts',
	'node/programs/common/processes.ts': 'discovery, before the node starts',
	'node/programs/common/repos.ts': 'discovery, before the node starts',
	'node/proving/chain/loan-file.ts': 'the home',
	'node/proving/gather/spool-folder.ts': 'empties a folder at startup',
	'node/proving/params/params.ts': 'downloads, before the node starts',
	'node/proving/params/required.ts': 'before the node starts',
	'node/proving/prover/bench-prove.ts': 'a command',
	'node/proving/prover/card-check.ts': 'a command',
	'node/proving/workers/gpu-locks.ts': 'at startup',
	'node/proving/workers/resources.ts': '/proc and /sys',
	'node/proving/workers/shortages.ts': '/proc',
};

test("a running node reaches an operator's paths only through `mounts`", () => {
	const usesFiles = (code: string): boolean => /^import (?!\{ constants \}).* from 'node:fs(\/promises)?'/m.test(code);
	const direct = [...sources].filter(([file, code]) => WATCHED.test(file) && usesFiles(code)).map(([file]) => file);
	assert.deepEqual(direct.sort(), Object.keys(DIRECT));
});
