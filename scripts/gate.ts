/** `npm run gate [-- NAME [OPTION…]] [--json]`: every harness that `npm test -- --all` omits, and each benchmark in a short form. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
	LANES,
	type Need,
	REPOSITORY,
	runStages,
	type Stage,
	type Stages,
	simulations,
	tests,
	WORKER,
} from './stages.ts';

const PROMETHEUS: Need = {
	probe: 'command -v prometheus && command -v promtool && command -v prometheus-alertmanager',
	what: 'the Debian packages prometheus and prometheus-alertmanager',
};
const SYSTEMD: Need = {
	probe: `test -x /lib/systemd/systemd && findmnt -t cgroup2 && unshare --pid --mount --net --cgroup --fork true &&
		which ansible-playbook ansible-lint ip sshd sudo setfacl dpkg-shlibdeps lintian`,
	what: 'systemd, cgroup v2, root with the right to create namespaces, and the Debian packages acl, ansible-core, ansible-lint, dpkg-dev, iproute2, lintian, openssh-server and sudo',
};
const ACTIONLINT: Need = {
	probe: 'command -v actionlint',
	what: 'actionlint in PATH (`micromamba create -p DIR -c conda-forge actionlint` installs it in DIR/bin)',
};
const ARM64: Need = {
	probe: `command -v qemu-aarch64 && command -v aarch64-linux-gnu-gcc &&
		test -d "$(rustc --print target-libdir --target aarch64-unknown-linux-gnu)"`,
	what: 'the Debian packages qemu-user, gcc-aarch64-linux-gnu and libc6-dev-arm64-cross, and `rustup target add aarch64-unknown-linux-gnu`',
};
const GPU_TOOLS: Need = {
	probe: `test -e /etc/OpenCL/vendors/pocl.icd && command -v g++ && command -v make && nvcc --version | grep 'release 12[.]'`,
	what: 'the Debian packages g++, make, pocl-opencl-icd and ocl-icd-opencl-dev, and the nvcc of CUDA 12 in PATH (`micromamba create -p DIR -c conda-forge cuda-nvcc-impl=12.6` installs it in DIR/bin)',
};

const LOTUS: Need = {
	probe: 'cd "$POSTER_TEST_LOTUS" && test -x lotus && test -x lotus-miner && test -x lotus-seed',
	what: 'POSTER_TEST_LOTUS, set to a folder with a `2k` build of lotus, lotus-miner and lotus-seed',
};

const hasSweep = (file: string): boolean => readFileSync(file, 'utf8').includes('/sweep.ts');

/** Runs every case and long test of those files of the stage that have any. */
function fullSweeps({ command, files = [] }: Stage): Stage {
	const paths = globSync(files.map((pattern) => join(REPOSITORY, pattern)));
	return { command: `env FULL_SWEEPS=1 ${command}`, files: paths.filter(hasSweep) };
}

/** The longest stages come first, so that the last ones to end are short. */
export const STAGES: Stages = {
	worker: WORKER,
	lotus: { command: 'node test/long/lotus/main.ts', needs: LOTUS, isAlone: true },
	'e2e-sweeps': { ...fullSweeps(tests('test/e2e/**/*.test.ts')), isAlone: true },
	service: { command: 'node test/long/service/main.ts', needs: SYSTEMD },
	bench: { command: 'npm run bench -- --short' },
	native: { command: 'node scripts/test-native.ts --ignored' },
	whole: { command: 'npm run sim -- --whole --seeds 82' },
	sweeps: fullSweeps(simulations(['test/sim/**/*.test.ts'])),
	'short-faults': { command: 'node test/sim/short-faults/main.ts' },
	operator: { command: 'node test/sim/operator/main.ts' },
	'ordinary-day': tests('test/long/ordinary-day.check.ts'),
	'bad-week': { command: 'node test/long/bad-week.ts' },
	install: tests('test/long/install.check.ts'),
	drill: { command: 'npm run drill --' },
	mutants: { command: 'node test/long/mutants/run.ts' },
	rehearsal: tests('test/long/rehearsal.check.ts'),
	interop: { command: 'npm run interop -- --faults kill empty-mount --epochs-left 8' },
	sim: { command: 'npm run sim -- --seeds 50 --jobs 2 --against 0.5' },
	fees: { command: 'npm run sim -- --seeds 50 --jobs 2 --fees --recoveries' },
	scenarios: { command: 'node --max-semi-space-size=32 test/sim/scenario-main.ts' },
	attached: { command: 'npm run sim -- --seeds 50 --jobs 2 --attached --recoveries' },
	borrowed: { command: 'npm run sim -- --seeds 50 --jobs 2 --borrowed --recoveries' },
	gpu: { command: 'node scripts/test-gpu.ts', needs: GPU_TOOLS },
	arm64: { ...tests('test/long/arm64.check.ts'), needs: ARM64 },
	prometheus: { ...tests('test/long/{alert-rules,prometheus}.check.ts'), needs: PROMETHEUS },
	conformance: { command: 'node test/conformance/main.ts' },
	'conformance-control': tests('test/conformance/control.test.ts'),
	workflows: { command: 'actionlint', needs: ACTIONLINT },
};

/** When one of these runs alone, it gets `--json`, and its own line of JSON comes last. */
const WITH_OWN_JSON = ['conformance', 'service', 'gpu'];

if (import.meta.main) {
	const wantsJson = process.argv.includes('--json');
	const args = process.argv.slice(2).filter((word) => word !== '--json');
	const passesJson = wantsJson && WITH_OWN_JSON.includes(args[0] ?? '');
	const git = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: REPOSITORY, encoding: 'utf8' });
	const stages = await runStages(STAGES, passesJson ? [...args, '--json'] : args, LANES);
	const hasPrinted = passesJson && Object.values(stages).every(({ reason }) => reason === undefined);
	const commit = git.status === 0 ? git.stdout.trim() : null;
	if (wantsJson && !hasPrinted) console.log(JSON.stringify({ ok: process.exitCode === 0, commit, stages }));
}
