/**
 * Composes the file of `doctor --report`, which an operator attaches to a bug report: versions, hardware, findings, the
 * node's state, its settings and its last decisions.
 *
 * The node is probably broken, so a part that cannot be read holds its error, and the others are still written. The
 * file leaves the machine, so every secret that we can find is removed from it.
 */

import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { arch, cpus, freemem, loadavg, release, type } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parseJson } from '../../codec/json-read.ts';
import { expected } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { ENGINE_PREFIX, ProofTimes, thisMachine } from '../../node/entry/bench.ts';
import { listSettings, loadWithOrigins, Redaction } from '../../node/entry/config.ts';
import { type HomePaths, homePaths, openHome, programVersion, readSmallFile } from '../../node/entry/home.ts';
import { findRecordings, openReplay } from '../../node/entry/replay.ts';
import type { Log } from '../../ports/log.ts';
import { type ControlClient, findControl, noAnswerOf } from '../client/control-client.ts';
import { readSettings } from '../commands/config.ts';
import { openStoreCopy } from '../home/store-copy.ts';
import { renderReplayed } from '../render/replay.ts';
import type { Target } from './examine.ts';

/**
 * `doctor --report` holds this many decisions from the last segments of the flight recorder, and rows of the history.
 */
const REPORT_DECISIONS = 500;
const REPORT_SEGMENTS = 3;
const REPORT_HISTORY_ROWS = 100;
/** The part of an API info string before its address. */
const API_TOKEN = /(?<![\w.+-])[\w.+-]+=*(?=:(\/(ip|dns)|\w+:\/\/|[\w.-]+:\d))/g;
/** The header of mesh.key, and the address in control.json. */
const NOT_SECRET = /^\/(key\/swarm|\/(127\.|localhost))/;
const CPU_FEATURES = ['adx', 'avx2', 'avx512f', 'avx512ifma', 'sha_ni', 'sha2'];
const GPU_QUERY = ['--query-gpu=index,name,driver_version,memory.total,memory.used', '--format=csv,noheader'];

/** `findings` is the JSON output of `doctor`. */
export async function reportText(target: Target, findings: object, log: Log): Promise<string> {
	const paths = homePaths(target.home);
	const redaction = new Redaction();
	const found = await findControl(target.home).catch(expected);
	const running = found instanceof Error ? noAnswerOf(found) === 'busy' : found !== undefined;
	const [settings, hardware, node, decisions] = await Promise.all([
		orError(readSettings(target, redaction)),
		orError(readHardware()),
		found instanceof Error ? { error: found.message } : orError(found ? askNode(found) : readStore(paths, log)),
		orError(recentDecisions(paths.recorder)),
		collectSecrets(redaction, paths, target.config ?? paths.config),
	]);
	const versions = { program: programVersion(), nodejs: process.version, system: `${type()} ${release()} ${arch()}` };
	const head = { written: new Date().toISOString(), versions, hardware, running };
	const report = redaction.json({ ...head, ...findings, node, config: settings, decisions });
	return `${JSON.stringify(report, null, '\t')}\n`;
}

function orError<T>(reading: Promise<T>): Promise<T | { readonly error: string }> {
	return reading.catch((error: unknown) => ({ error: error instanceof Error ? error.message : String(error) }));
}

/** No part holds a secret by design, but the text of an error or of a server's answer could quote one. */
async function collectSecrets(redaction: Redaction, paths: HomePaths, configFile: string): Promise<void> {
	const loaded = await loadWithOrigins(configFile).catch(() => undefined);
	if (loaded !== undefined) listSettings(loaded, redaction);
	// An invalid config still holds secrets, which earlier errors may have quoted.
	const configText = String((await readSmallFile(configFile, limits.configFileBytes).catch(() => undefined)) ?? '');
	for (const url of configText.match(/\b\w+:\/\/[^\s"']+/g) ?? []) redaction.addUrl(url);

	// In a file with a key or a token, every long word counts as a secret.
	const { chain, storage } = loaded?.config ?? {};
	const tokenFiles = [chain, ...(chain?.fallback ?? []), storage?.lotusMiner].map((entry) => entry?.tokenFile);
	const names = await readdir(paths.root).catch(() => []);
	const homeSecrets = names.filter((name) => /\.key$|\.keyring$|-token|^control\.json$/.test(name));
	for (const file of [...tokenFiles, storage?.curioSecretFile, ...homeSecrets.map((name) => join(paths.root, name))]) {
		const bytes = file && (await readSmallFile(file, limits.configFileBytes).catch(() => undefined));
		for (const secret of String(bytes ?? '').match(/[\w+/=.~-]{12,}/g) ?? [])
			if (!NOT_SECRET.test(secret)) redaction.add(secret);
	}

	const apiInfos = [configText];
	for (const [name, value] of Object.entries(process.env)) {
		if (!value) continue;
		if (/^(https?|all)_proxy$|^IPFS_GATEWAY$/i.test(name)) redaction.addUrl(value);
		if (name.endsWith('_API_INFO')) apiInfos.push(value);
	}
	for (const token of apiInfos.join(' ').match(API_TOKEN) ?? []) redaction.add(token);
}

async function readHardware(): Promise<object> {
	const { memoryBytes } = await thisMachine();
	const info = new Set((await readFile('/proc/cpuinfo', 'utf8').catch(() => '')).split(/\s/));
	const gpus = await promisify(execFile)('nvidia-smi', GPU_QUERY, { timeout: limits.discoveryMs }).then(
		({ stdout }) => stdout.trim().split('\n'),
		(error: Error & { stdout?: string }) => ({ error: `${error.message} ${error.stdout ?? ''}`.trim() }),
	);
	const features = CPU_FEATURES.filter((name) => info.has(name));
	const cpu = { model: cpus()[0]?.model, cores: cpus().length, features, load: loadavg() };
	return { cpu, memoryBytes, freeBytes: freemem(), gpus };
}

async function askNode(control: ControlClient): Promise<object> {
	const [{ verdicts: _verdicts, meshAlarms, ...status }, members, history] = await Promise.all([
		control.get('/status'),
		orError(control.get('/nodes')),
		orError(control.get('/history', { limit: REPORT_HISTORY_ROWS })),
	]);
	const engines = 'nodes' in members ? members.nodes.find(({ self }) => self)?.engines : undefined;
	return { ...status, engines, meshAlarms, members, history };
}

async function readStore(paths: HomePaths, log: Log): Promise<object> {
	const { identity } = await openHome(paths.root);
	await using stack = new AsyncDisposableStack();
	const store = await openStoreCopy(paths, identity.id, 'poster-doctor-', stack);
	const engines = await Array.fromAsync(store.entries(ENGINE_PREFIX), ([key, value]) => ({
		key,
		trials: parseJson(Buffer.from(value).toString()),
	}));
	return { engines, proofTimes: (await ProofTimes.load(store, log)).all() };
}

/** The core's last decisions and alarms, oldest first. */
async function recentDecisions(folder: string): Promise<string[]> {
	let lines: string[] = [];
	for (const file of (await findRecordings(folder)).slice(-REPORT_SEGMENTS)) {
		try {
			await using stack = new AsyncDisposableStack();
			const segment = stack.adopt(await openReplay(file, { compare: true }), (opened) => opened.close());
			for await (const { wallMs, step, decisions, failure } of segment.steps()) {
				for (const one of decisions) lines.push(renderReplayed({ wallMs, step, node: segment.header.name, ...one }));
				if (failure !== null) lines.push(`the core fails at step ${step}: ${failure}`);
			}
		} catch (error) {
			lines.push(`cannot replay ${file}: ${(error as Error).message}`);
		}
		lines = lines.slice(-REPORT_DECISIONS);
	}
	return lines;
}
