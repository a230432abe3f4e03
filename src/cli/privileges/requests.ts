/**
 * All that root does for a command that has become another user.
 *
 * A request's arguments can come from the home or the node, so they are hostile. Paths and permissions come from the
 * `Grant`, which the monitor takes from its own command line.
 */
import { assert } from '../../domain/errors.ts';
import { readKey } from '../../node/entry/home.ts';
import type { Grant } from './grant.ts';

/** Loads a request's module when it is needed, because most commands need none. */
function lazy<Module, Name extends keyof Module>(load: () => Promise<Module>, name: Name): Module[Name] {
	return (async (...args: unknown[]) => ((await load())[name] as (...all: unknown[]) => unknown)(...args)) as never;
}

const view = () => import('./view.ts');
const tokens = () => import('./tokens.ts');
const outputs = () => import('./outputs.ts');
const jobs = () => import('./jobs.ts');
const unit = () => import('./unit.ts');

export const REQUESTS = {
	showOwnFiles: lazy(view, 'showOwnFiles'),
	showMinerFiles: lazy(view, 'showMinerFiles'),

	readOperatorKey: async ({ flags }: Grant) => (await readKey(flags.operatorKey ?? '')).toProtobuf(),

	listWorkers: lazy(tokens, 'listWorkers'),
	findSigners: lazy(tokens, 'findSigners'),
	findWeakTokens: lazy(tokens, 'findWeakTokens'),
	weakenTokenFile: lazy(tokens, 'weakenTokenFile'),

	saveBackup: lazy(outputs, 'saveBackup'),
	saveInvite: lazy(outputs, 'saveInvite'),
	saveReport: lazy(outputs, 'saveReport'),
	saveProofs: lazy(outputs, 'saveProofs'),
	findSpareKey: lazy(outputs, 'findSpareKey'),
	saveSpareKey: lazy(outputs, 'saveSpareKey'),

	fetchParameters: lazy(jobs, 'fetchParameters'),
	repairSectors: lazy(jobs, 'repairSectors'),

	checkAccess: lazy(unit, 'checkAccess'),
	prepareMachine: lazy(unit, 'prepareMachine'),
	prepareUnit: lazy(unit, 'prepareUnit'),
	setUpUnit: lazy(unit, 'setUpUnit'),
	enableUnit: lazy(unit, 'enableUnit'),
};

export type Requests = typeof REQUESTS;

/** Every command may send these. */
const COMMON: readonly (keyof Requests)[] = ['showOwnFiles', 'showMinerFiles', 'readOperatorKey'];

const BY_COMMAND: Readonly<Record<string, readonly (keyof Requests)[]>> = {
	backup: ['saveBackup'],
	compute: ['saveProofs'],
	doctor: ['listWorkers', 'findSigners', 'checkAccess', 'saveReport'],
	mode: ['findWeakTokens', 'weakenTokenFile'],
	'params fetch': ['fetchParameters'],
	'roster invite': ['saveInvite'],
	'roster miner senders': ['findWeakTokens', 'weakenTokenFile'],
	'roster operator add': ['findSpareKey', 'saveSpareKey'],
	'sectors repair': ['repairSectors'],
	service: ['prepareMachine', 'prepareUnit', 'setUpUnit'],
	start: ['prepareUnit', 'setUpUnit', 'enableUnit'],
};

export async function answer(grant: Grant, request: unknown): Promise<unknown> {
	const { name, args } = request as { readonly name: keyof Requests; readonly args: readonly unknown[] };
	assert([...COMMON, ...(BY_COMMAND[grant.words] ?? [])].includes(name), 'the command may send this request');
	return (REQUESTS[name] as (...all: unknown[]) => unknown)(grant, ...args);
}
