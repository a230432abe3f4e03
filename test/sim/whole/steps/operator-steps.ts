/** Steps for tests that act as the operator. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { alarmsOf } from './deadline-steps.ts';

/** Runs a command line, asserts its exit code, and returns both outputs. */
export async function run(machine: Machine, line: string, exit = 0): Promise<string> {
	const { code, stdout, stderr } = await machine.cli(...line.split(' '));
	assert.equal(code, exit, `${line}: ${stdout}${stderr}`);
	return stdout + stderr;
}

/** Runs a command line with --json, asserts its exit code, and returns its result. */
export async function json(machine: Machine, line: string, exit = 0) {
	const { code, stdout, stderr } = await machine.cli(...line.split(' '), '--json');
	assert.equal(code, exit, `${line}: ${stdout}${stderr}`);
	return JSON.parse(stdout);
}

/** Waits for the machine's own alarm with this code and reason, and returns it. */
export function raised(world: World, machine: Machine, code: string, reason = /^/) {
	const find = async () => (await alarmsOf(machine, code)).find(({ facts }) => reason.test(facts.reason));
	return world.until(`${machine.name} raises ${code}: ${reason}`, find);
}

export async function cleared(world: World, machine: Machine, code: string): Promise<void> {
	await world.until(`${code} clears on ${machine.name}`, async () => (await alarmsOf(machine, code)).length === 0);
}

/** Whether any log line has this text in its message or its facts. */
export function isLogged({ logs }: World, text: string): boolean {
	return logs.some(({ message, facts }) => `${message} ${inspect(facts, { depth: null })}`.includes(text));
}
