/** `devnet` runs the embedded chain. It generates sectors and test parameters unless they are given. */

import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Devnet } from '../../devnet/devnet.ts';
import { provingPeriod, REAL_POLICY } from '../../devnet/policy.ts';
import { runDevnet } from '../../devnet/run-devnet.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createLog, type LogLevel } from '../../io/observe/log.ts';
import { makeWritableFolder } from '../../node/entry/home.ts';
import { duration } from '../../text/format.ts';
import { shellCommand } from '../../text/shell.ts';
import { type GenesisContent, parseGenesis, readGenesis } from '../demo/genesis-file.ts';
import { type PreparationProgress, prepareNative, prepareParameters, prepareSectors } from '../demo/preparation.ts';
import { progressText } from '../demo/progress-text.ts';
import { untilShutdown } from '../process/end-signals.ts';
import { openScratch } from '../process/scratch.ts';
import { printJson, printRemark, printText, useStdoutAsLog } from '../terminal/output.ts';

export interface DevnetCommandOptions {
	/** Tokens, key files, and the sectors of the default miner. */
	readonly dir?: string;
	readonly genesis?: string;
	readonly sectors: number;
	readonly testParameters?: string;
	readonly network: string;
	readonly epochMs: number;
	readonly startEpoch: number;
	readonly seed: string;
	readonly host: string;
	readonly port: number;
	readonly fullNodes: number;
	/** Do not mine until `Devnet.Resume` or `Devnet.Mine`. */
	readonly paused?: boolean;
	readonly logLevel: LogLevel;
	readonly json?: boolean;
}

const FIRST_DEADLINE_MS = 45_000;
const STDERR = 2;
const MINER = 1000;
const WINDOW_2KIB = 10;

export async function devnet(options: DevnetCommandOptions): Promise<void> {
	useStdoutAsLog();
	await untilShutdown((signal) => run(options, signal));
}

async function run(options: DevnetCommandOptions, signal: AbortSignal): Promise<void> {
	const dir = resolve(options.dir ?? join(homedir(), '.poster-devnet'));
	await makeWritableFolder(dir);
	// Validate the file before a build that may take minutes.
	const given = options.genesis === undefined ? undefined : await readGenesis(options.genesis);
	const native = await prepareNative(showProgress, signal);
	const testParameters = resolve(options.testParameters ?? (await prepareParameters(native, showProgress, signal)));
	const genesis = given ?? (await defaultGenesis(native, dir, options, signal));
	const log = createLog({ level: options.logLevel, base: { node: 'devnet' }, destination: STDERR });
	const scratch = await openScratch('poster-devnet-');
	try {
		await runDevnet(
			{
				...options,
				...genesis,
				networkName: options.network,
				testParameters,
				nativeBinary: native,
				dataDir: dir,
				scratch: join(scratch.path, 'worker'),
				running: !options.paused,
			},
			{ clock: createClock(), log },
			(running) => announce(running, { ...options, dir, testParameters }),
			signal,
		);
	} finally {
		await log.flush();
		await scratch.remove();
	}
}

/** One miner whose sectors fill the deadlines in order. */
async function defaultGenesis(
	native: string,
	dir: string,
	{ sectors: count, startEpoch, epochMs }: DevnetCommandOptions,
	signal: AbortSignal,
): Promise<GenesisContent> {
	const numbers = Array.from({ length: count }, (_, i) => i);
	const sealed = await prepareSectors(native, { dir: storagePath(dir), miner: MINER, numbers }, showProgress, signal);
	const periodOffset = (startEpoch + epochsToFirstDeadline(epochMs)) % provingPeriod(REAL_POLICY);
	const miner = { id: MINER, proofType: WINDOW_2KIB, periodOffset, sectors: sealed.sectors };
	return parseGenesis({ miners: [miner] }, 'default miner');
}

/** The challenge must come after the first tipset. */
function epochsToFirstDeadline(epochMs: number): number {
	return Math.max(REAL_POLICY.challengeLookback + 1, Math.floor(FIRST_DEADLINE_MS / epochMs));
}

function storagePath(dir: string): string {
	return join(dir, `sectors-${MINER}`);
}

/** With --json, prints a single line that scripts can wait for. */
function announce(
	{ url, urls, faucet, workers }: Devnet,
	{ dir, testParameters, json, genesis, epochMs }: DevnetCommandOptions & Record<'dir' | 'testParameters', string>,
): void {
	const miners = [...workers].map(([miner, { address }]) => ({
		miner: `f0${miner}`,
		sender: address,
		keyFile: join(dir, `key-f0${miner}`),
	}));
	const tokenFile = join(dir, 'token-sign');
	const commandLine = (command: string, token: string, flags: readonly string[]): string =>
		shellCommand([
			...['poster-node', command, '--full-node', url, '--token-file', token, '--epoch', `${epochMs}ms`],
			...(genesis === undefined ? ['--storage', storagePath(dir)] : []),
			...['--test-parameters', testParameters, ...flags],
		]);
	const firstMiner = miners.slice(0, 1).flatMap(({ miner, sender }) => ['--miner', miner, '--sender', sender]);
	const init = commandLine('init', tokenFile, firstMiner);
	const allMiners = miners.flatMap(({ miner }) => ['--miner', miner]);
	const attach = commandLine('init', tokenFile, [...allMiners, '--attach', 'curio']);
	const evaluate = commandLine('evaluate', join(dir, 'token-read'), allMiners);
	if (json) {
		printJson({ event: 'started', url, urls, tokenFile, dir, testParameters, faucet, miners, init, attach, evaluate });
		return;
	}
	printText(`Embedded chain at ${url}, token in ${tokenFile}.`);
	for (const other of urls.slice(1)) printText(`  another full node at ${other}`);
	for (const { miner, sender, keyFile } of miners) printText(`  ${miner} sends from ${sender} (key file ${keyFile})`);
	printText(`Test parameters: ${testParameters}`);
	if (genesis === undefined) {
		const first = duration(epochsToFirstDeadline(epochMs) * epochMs);
		const window = duration(REAL_POLICY.challengeWindow * epochMs);
		printText(`Deadline 0 opens in ${first}. Each deadline lasts ${window} and takes the next two sectors, if any.`);
	}
	printText(`\nEvaluate the miner:\n  ${evaluate}`);
	printText(`\nCreate an attached node that watches:\n  ${attach}`);
	printText(`\nOr create a node that sends the proofs at once:\n  ${init}`);
}

function showProgress(progress: PreparationProgress): void {
	printRemark(progressText(progress));
}
