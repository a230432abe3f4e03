/** The names that release 0.1 offered still exist. test/e2e/release.test.ts covers its stored home and JSON output. */
import { test } from 'node:test';
import type { Command } from 'commander';
import { z } from 'zod';
import { program } from '../../../src/cli/program.ts';
import { unwrap } from '../../../src/node/base/config/issues.ts';
import { configSchema } from '../../../src/node/base/config/schema.ts';
import type { ControlSource } from '../../../src/node/operations/control/api.ts';
import { controlApp } from '../../../src/node/operations/control/server.ts';
import { METRICS } from '../../../src/ports/metric-catalogue.ts';
import { assertKept, released } from '../../support/release.ts';
import { silentLog } from '../../support/silent-log.ts';

test('every released command has all its flags', () => {
	const flags = (command: Command, name: string): string[] => [
		...command
			.createHelp()
			.visibleOptions(command)
			.map(({ long }) => `${name} ${long}`),
		...command.commands.flatMap((child) => flags(child, `${name} ${child.name()}`)),
	];
	const before = Object.entries<string[]>(released('help')).flatMap(([name, list]) =>
		list.map((flag) => `${name} ${flag}`),
	);
	assertKept('flags', before, flags(program(), 'poster-node'));
});

test('every released route is served', (t) => {
	const { routes } = controlApp({} as ControlSource, { token: '', hosts: new Set(), ending: t.signal }, silentLog);
	assertKept(
		'routes',
		released('routes'),
		routes.map(({ method, path }) => `${method} ${path}`),
	);
});

test('every released metric keeps its name and type', () => {
	const before = Object.entries<{ type: string }>(released('metrics')).map(([name, { type }]) => `${name} ${type}`);
	assertKept(
		'metrics',
		before,
		Object.entries(METRICS).map(([name, { kind }]) => `${name} ${kind}`),
	);
});

test('every released config key is accepted', () => {
	const keys = (schema: unknown, path: string): string[] => {
		const inner = unwrap(schema);
		if (inner instanceof z.ZodArray) return [path, ...keys(inner.element, `${path}[]`)];
		if (!(inner instanceof z.ZodObject)) return [path];
		return Object.entries(inner.shape).flatMap(([key, field]) => keys(field, path === '' ? key : `${path}.${key}`));
	};
	assertKept('config keys', released('config-keys'), keys(configSchema, ''));
});
