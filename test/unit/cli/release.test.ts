/** The promised flags, metrics and config keys still exist. test/e2e/compatibility.test.ts covers routes and JSON. */
import { test } from 'node:test';
import type { Command } from 'commander';
import { z } from 'zod';
import { program } from '../../../src/cli/program.ts';
import { unwrap } from '../../../src/node/base/config/load/issues.ts';
import { configSchema } from '../../../src/node/base/config/schema/schema.ts';
import { METRICS } from '../../../src/ports/metric-catalogue.ts';
import { assertKept, PROMISED } from '../../support/release.ts';

/** As in help.json, `<>` marks a flag that needs a value. */
function flags(command: Command, name: string): string[] {
	const own = command.options.flatMap(({ short, long, required }) => [short, required ? `${long} <>` : long]);
	return [
		...own.map((flag) => `${name} ${flag}`),
		...command.commands.flatMap((child) => flags(child, `${name} ${child.name()}`)),
	];
}

function configKeys(schema: unknown, path: string): string[] {
	const inner = unwrap(schema);
	if (inner instanceof z.ZodArray) return [path, ...configKeys(inner.element, `${path}[]`)];
	if (!(inner instanceof z.ZodObject)) return [path];
	const prefix = path === '' ? '' : `${path}.`;
	return [path, ...Object.entries(inner.shape).flatMap(([key, field]) => configKeys(field, prefix + key))];
}

function metricNames(name: string, type: string, labels: readonly string[] = []): string[] {
	return [`${name} ${type}`, ...labels.map((label) => `${name}{${label}}`)];
}

test('every promised command has all its flags', () => {
	const promised = Object.entries<string[]>(PROMISED.read('help')).flatMap(([name, list]) =>
		list.map((flag) => `${name} ${flag}`),
	);
	// The manual teaches `mode --miner`, although `--help` hides it.
	assertKept('flags', [...promised, 'poster-node mode --miner <>'], flags(program(), 'poster-node'));
});

test('every promised metric keeps its name, type and labels', () => {
	const promised = Object.entries<{ type: string; labels: string[] }>(PROMISED.read('metrics'));
	assertKept(
		'metrics',
		promised.flatMap(([name, { type, labels }]) => metricNames(name, type, labels)),
		Object.entries(METRICS).flatMap(([name, { kind, labels }]) => metricNames(name, kind, Object.keys(labels))),
	);
});

test('every promised config key is accepted', () => {
	assertKept('config keys', PROMISED.read('config-keys'), configKeys(configSchema, ''));
});
