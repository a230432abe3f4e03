/**
 * `evaluate` tests poster-node on the operator's own miners, with a node in a temporary home.
 *
 * It discovers the setup as `init` does, creates a mesh of one node in watch mode, and runs that node in this process.
 * The steps themselves are in node/setup/evaluation/.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { raceSignal } from 'race-signal';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { minerIds, ROLES, type Role, type Roster } from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { checkNetwork } from '../../node/entry/config.ts';
import {
	adviceFor,
	INDEX_SEARCH,
	PUBLIC_GUIDE,
	STEPS,
	type StepResult,
	surveyForEvaluation,
} from '../../node/entry/evaluation.ts';
import { createHome, type Home, homePaths, programVersion } from '../../node/entry/home.ts';
import { LAYER_ADVICE } from '../../node/entry/programs.ts';
import { saveRoster, signRoster, startInWatchMode } from '../../node/entry/roster.ts';
import {
	type Draft,
	draftConfig,
	isBesideMiner,
	lowPriorityNote,
	MAX_SLOTS,
	missingLayers,
	type SurveyFlags,
	surveyChain,
	surveySoftware,
} from '../../node/entry/setup.ts';
import { safeJson } from '../../text/safe-text.ts';
import { hostName } from '../home/new-home.ts';
import { EXIT, usageError } from '../process/exit.ts';
import { HANGUP } from '../process/hangups.ts';
import { openScratch } from '../process/scratch.ts';
import { type Choice, choicesOf, renderChoices } from '../render/choices.ts';
import { type Evaluation, nextCommand, renderEvaluation, renderProgress } from '../render/evaluation.ts';
import { printResult } from '../terminal/output.ts';
import { openLine } from '../terminal/progress-line.ts';
import { watchTransfer } from '../terminal/transfer-watch.ts';
import { nativeWorker } from '../work/native-worker.ts';
import { minersOf } from './init.ts';

export interface EvaluateOptions extends SurveyFlags {
	readonly json?: boolean;
}

interface Setup extends Draft {
	readonly roster: Roster;
	readonly chosen: readonly Choice[];
	readonly lacksIndex: boolean;
}

/** The temporary node does not use these choices of `init`. */
const UNUSED_SETTINGS = ['senders', 'roles', 'wallet', 'listen'];
const FULL_NODE_ADVICE = `Without a miner, see ${PUBLIC_GUIDE}. With one, run it as the user of your miner software, or name its repo with --from. Or pass --full-node with the output of \`lotus auth api-info --perm read\`.`;

export async function evaluate(options: EvaluateOptions): Promise<void> {
	const signal = interruption();
	const { path } = await openScratch('poster-evaluate-');
	// An exit handler also covers a second Ctrl-C and a closed terminal.
	process.once('exit', () => rmSync(path, { recursive: true, force: true, maxRetries: 3 }));
	const setup = await raceSignal(findSetup(options, homePaths(path).config, signal), signal);
	const steps = await runSteps(await createWatchingHome(path, setup.roster), setup, signal);
	const statuses = steps.map(({ status }) => status);
	const ok = !signal.aborted && statuses.includes('passed') && !statuses.includes('failed');
	const { roster, chosen, notes } = setup;
	const next = nextCommand(options, steps);
	const result = { ok, version: programVersion(), network: roster.network, chosen, notes, steps, next };
	// The result can quote a server's error, so hide any secret in it.
	const redacted: Evaluation = JSON.parse(safeJson(JSON.stringify(result)));
	printResult(options.json, redacted, () => renderEvaluation(redacted, setup.config.storage !== undefined));
	if (!ok) process.exitCode = EXIT.failed;
}

/** The first signal ends the steps, and the second one the process. */
function interruption(): AbortSignal {
	const stop = new AbortController();
	for (const name of ['SIGINT', 'SIGTERM', ...HANGUP]) {
		process.on(name, () => {
			if (stop.signal.aborted) process.exit(EXIT.failed);
			stop.abort(new PosterError('node-stopped', 'interrupted'));
		});
	}
	return stop.signal;
}

async function findSetup(options: EvaluateOptions, file: string, signal: AbortSignal): Promise<Setup> {
	const survey = await surveyForEvaluation(options, process.env, file);
	const { findings } = survey;
	// Curio keeps its settings in a database, from which the operator must save a layer for --from. Without that file,
	// the steps would see only this machine's disks, and fail a healthy cluster.
	const isCluster = findings.all('software').some(({ api = [] }) => api.length > 1);
	const hasMinersOrPaths = (findings.get('miners') ?? options.storage ?? options.from?.[0]) !== undefined;
	const layers = isCluster && !hasMinersOrPaths ? missingLayers(survey) : undefined;
	if (layers !== undefined)
		throw usageError(
			`evaluate found ${layers.name}, which keeps its miners and full nodes in its database`,
			layers.advice,
		);
	if (findings.get('fullNodes') === undefined) {
		throw usageError(
			['evaluate found no full node', ...findings.notes].join('\n  '),
			missingLayers(survey)?.advice ?? [FULL_NODE_ADVICE, ...LAYER_ADVICE].join(' '),
		);
	}
	await surveyChain(survey, signal).catch((error: unknown) => {
		throw isPosterError(error)
			? new PosterError(error.code, error.message, { advice: adviceFor(error), meta: error.meta })
			: error;
	});
	const miners = minersOf(survey, 'evaluate').toSorted((a, b) => a.miner - b.miner);
	const hasStorage = (findings.get('storage') ?? findings.get('proxies')) !== undefined;
	// Someone who only checks another's miner needs no note that its software is not here.
	if (hasStorage || isBesideMiner(survey)) await surveySoftware(survey);
	const roles: Role[] = hasStorage ? ['chain', 'storage', 'prover'] : ['chain', 'prover'];
	const draft = await draftConfig(survey, { file, roles, miners, isLowPriority: true });
	const roster = { network: findings.get('network') ?? 'mainnet', version: 1, miners, peers: [] };
	checkNetwork(draft.config, roster.network);
	const chosen = choicesOf(roster, draft.config, findings).filter(({ setting }) => !UNUSED_SETTINGS.includes(setting));
	// Without storage the prover does not run, so advice on its settings would only distract.
	const notes = draft.notes.filter((note) => hasStorage || note !== lowPriorityNote(survey));
	return { ...draft, roster, chosen, notes, lacksIndex: findings.skipped.has(INDEX_SEARCH) };
}

/** In watch mode a node proves only what it is asked for. The config stays in memory, so no token reaches the disk. */
async function createWatchingHome(root: string, roster: Roster): Promise<Home> {
	const identity = Ed25519Identity.generate();
	const operator = Ed25519Identity.generate();
	const home = await createHome(root, { identity, meshKey: randomBytes(32), operator: { key: operator } });
	const self = {
		id: identity.id,
		name: hostName(),
		site: 'main',
		weight: 1,
		slots: MAX_SLOTS,
		roles: ROLES,
		miners: [],
	};
	await startInWatchMode(home.paths, operator, minerIds(roster));
	await saveRoster(home, signRoster({ ...roster, peers: [self] }, operator));
	return home;
}

/** After an interrupt, returns the answers so far. */
async function runSteps(home: Home, setup: Setup, signal: AbortSignal): Promise<Evaluation['steps']> {
	using line = openLine(process.stderr);
	line.note(`Evaluating this setup. Press Ctrl-C to stop.\n${renderChoices(setup.chosen, setup.notes)}`);
	// If memory runs out, the kernel kills this process and its workers before the miner's programs.
	await writeFile('/proc/self/oom_score_adj', '1000').catch(() => undefined);
	const steps: Evaluation['steps'][number][] = [];
	const add = (result: StepResult): void => void steps.push({ ...result, afterMs: Math.round(performance.now()) });
	try {
		if (setup.config.native.worker === undefined) await nativeWorker(signal);
		const { runEvaluation } = await import('../../node/entry/start.ts');
		await runEvaluation({
			home,
			config: setup.config,
			lacksIndex: setup.lacksIndex,
			bootstrap: [],
			version: programVersion(),
			signal,
			onDownload: watchTransfer(line),
			progress: (task, state, share) => line.show(task, `${task}: ${state}`, share),
			report: (result) => {
				if (signal.aborted) return;
				add(result);
				if (setup.config.storage !== undefined) line.note(renderProgress(result));
			},
		});
	} catch (error) {
		if (!signal.aborted) throw error;
		for (const step of STEPS) {
			const done = steps.filter((one) => one.step === step);
			// A step is complete if it has a result for each miner, or one for all of them.
			if (done.length === setup.roster.miners.length || done[0]?.miner === null) continue;
			add({ step, miner: null, status: 'not-run', text: 'interrupted', advice: 'Run the command again.' });
		}
	}
	return STEPS.flatMap((name) => steps.filter(({ step }) => step === name));
}
