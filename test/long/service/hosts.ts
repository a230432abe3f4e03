/** Test hosts with systemd and sshd. They share a bridge with this process, which must have its own network namespace. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, rm } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const CONTROLLER = '192.0.2.1';
export const PATIENCE_MS = 600_000;

export async function run(program: string, ...args: string[]): Promise<string> {
	return (await promisify(execFile)(program, args, { timeout: PATIENCE_MS })).stdout.trim();
}

const ip = (words: string): Promise<string> => run('ip', ...words.split(' '));

export async function createBridge(): Promise<void> {
	assert.deepEqual(networkInterfaces(), {}, 'run this under `unshare --net`');
	await ip('link set lo up');
	// Without an address of its own, a bridge takes that of a port, and changes it when a host is reimaged.
	await ip('link add hosts address 02:00:00:00:00:01 up type bridge');
	await ip(`address add ${CONTROLLER}/24 dev hosts`);
}

export class Host {
	readonly name: string;
	readonly address: string;
	readonly #folder: string;

	constructor(folder: string, name: string, number: number) {
		this.name = name;
		this.address = `192.0.2.${number}`;
		this.#folder = join(folder, name);
	}

	/** The user `deploy` may use sudo. With a key, it can also log in over SSH. */
	async boot(publicKey?: string): Promise<void> {
		await this.#machine('start');
		const pid = Number(await readFile(join(this.#folder, 'pid'), 'utf8'));
		const mac = `02:00:00:00:00:${this.address.split('.')[3]}`;
		await ip(`link add host${pid} up master hosts type veth peer name eth0 address ${mac} netns ${pid}`);
		await this.sh(`ip address add ${this.address}/24 dev eth0; ip link set eth0 up
			hostname ${this.name}; echo 127.0.0.1 localhost ${this.name} >/etc/hosts
			useradd -m lotus; useradd -m -p '*' deploy; chmod 700 ~deploy
			echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy`);
		if (publicKey === undefined) return;
		await this.sh(`install -D -m 644 ${publicKey} ~deploy/.ssh/authorized_keys
			echo UsePAM no >/etc/ssh/sshd_config.d/test.conf
			systemctl start ssh`);
	}

	sh(script: string): Promise<string> {
		return this.#machine('run', 'bash', '-ec', script);
	}

	pid(): Promise<string> {
		return this.sh('systemctl show --value -p MainPID poster-node');
	}

	async erase(): Promise<void> {
		await this.#machine('stop');
		await rm(this.#folder, { recursive: true, force: true });
	}

	#machine(action: string, ...args: string[]): Promise<string> {
		return run(join(import.meta.dirname, 'machine.sh'), action, this.#folder, ...args);
	}
}
