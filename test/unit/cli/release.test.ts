/** The names that each release offered still exist. test/e2e/release.test.ts covers routes and JSON. */
import { test } from 'node:test';
import type { Command } from 'commander';
import { z } from 'zod';
import { program } from '../../../src/cli/program.ts';
import { unwrap } from '../../../src/node/base/config/load/issues.ts';
import { configSchema } from '../../../src/node/base/config/schema/schema.ts';
import { METRICS } from '../../../src/ports/metric-catalogue.ts';
import { RELEASES } from '../../support/release.ts';

function flags(command: Command, name: string): string[] {
	return [
		...command
			.createHelp()
			.visibleOptions(command)
			.map(({ long }) => `${name} ${long}`),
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

for (const release of RELEASES.filter((one) => one.has('help'))) {
	test(`every command of ${release.name} has all its flags`, () => {
		const before = Object.entries<string[]>(release.read('help')).flatMap(([name, list]) =>
			list.map((flag) => `${name} ${flag}`),
		);
		release.assertKept('flags', before, flags(program(), 'poster-node'));
	});

	test(`every metric of ${release.name} keeps its name, type and labels`, () => {
		const before = Object.entries<{ type: string; labels?: string[] }>(release.read('metrics'));
		release.assertKept(
			'metrics',
			before.flatMap(([name, { type, labels }]) => metricNames(name, type, labels)),
			Object.entries(METRICS).flatMap(([name, { kind, labels }]) => metricNames(name, kind, Object.keys(labels))),
		);
	});

	test(`every config key of ${release.name} is accepted`, () => {
		release.assertKept('config keys', release.read('config-keys'), configKeys(configSchema, ''));
	});
}
