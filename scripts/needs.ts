/** What the gate's stages and tests need beyond `npm ci` and Rust. */
import { spawnSync } from 'node:child_process';

export interface Need {
	/** A shell command that succeeds if the need is met. */
	readonly probe: string;
	/** Completes the sentence "It needs …". */
	readonly what: string;
}

export function isMet({ probe }: Need): boolean {
	return spawnSync('sh', ['-c', probe], { stdio: 'ignore' }).status === 0;
}

/** A test of the gate fails without its tools. If it were skipped, a release could go out without it. */
export function assertMet(need: Need): void {
	if (!isMet(need)) throw new Error(`This test needs ${need.what}.`);
}

export const PROMETHEUS: Need = {
	probe: 'command -v prometheus && command -v promtool && command -v prometheus-alertmanager',
	what: 'the Debian packages prometheus and prometheus-alertmanager',
};
export const SYSTEMD: Need = {
	probe: `test -x /lib/systemd/systemd && findmnt -t cgroup2 && unshare --pid --mount --net --cgroup --fork true &&
		which ansible-playbook ansible-lint ip sshd sudo setfacl dpkg-shlibdeps lintian needrestart sshfs`,
	what: 'systemd, cgroup v2, root with the right to create namespaces, and the Debian packages acl, ansible-core, ansible-lint, dpkg-dev, iproute2, lintian, needrestart, openssh-server, sshfs and sudo',
};
export const ACTIONLINT: Need = {
	probe: 'command -v actionlint',
	what: 'actionlint in PATH (`micromamba create -p DIR -c conda-forge actionlint` installs it in DIR/bin)',
};
export const SLOW_LINK: Need = {
	probe: 'test -c /dev/net/tun && unshare --net --mount --pid --fork true && which ip openssl vde_switch wirefilter',
	what: 'root with the right to create namespaces, and the Debian packages iproute2, openssl, vde-switch and vde-wirefilter',
};
export const ARM64: Need = {
	probe: `command -v qemu-aarch64 && command -v aarch64-linux-gnu-gcc &&
		test -d "$(rustc --print target-libdir --target aarch64-unknown-linux-gnu)"`,
	what: 'the Debian packages qemu-user, gcc-aarch64-linux-gnu and libc6-dev-arm64-cross, and `rustup target add aarch64-unknown-linux-gnu`',
};
export const GPU_TOOLS: Need = {
	probe: `test -e /etc/OpenCL/vendors/pocl.icd && command -v g++ && command -v make && nvcc --version | grep 'release 12[.]'`,
	what: 'the Debian packages g++, make, pocl-opencl-icd and ocl-icd-opencl-dev, and the nvcc of CUDA 12 in PATH (`micromamba create -p DIR -c conda-forge cuda-nvcc-impl=12.6` installs it in DIR/bin)',
};
export const LOTUS: Need = {
	probe:
		'cd "$POSTER_TEST_LOTUS" && test -x lotus && test -x lotus-miner && test -x lotus-worker && test -x lotus-seed',
	what: 'POSTER_TEST_LOTUS, set to a folder with a `2k` build of lotus, lotus-miner, lotus-worker and lotus-seed',
};
