/** The final screen of `evaluate`, and the command that comes next. */

import { styleText } from 'node:util';
import { minerAddress } from '../../codec/chain/address.ts';
import { parseApiInfo } from '../../io/chain/rpc/endpoint-url.ts';
import { PUBLIC_GUIDE, STEPS, type StepName, type StepResult } from '../../node/entry/evaluation.ts';
import { forOperator } from '../../node/entry/home.ts';
import type { SurveyFlags } from '../../node/entry/setup.ts';
import { minersText } from '../../text/lists.ts';
import { shellCommand } from '../../text/shell.ts';
import { groupRows } from './fleet.ts';

export interface Evaluation {
	/** A step passed, none failed, and the run was not interrupted. */
	readonly ok: boolean;
	/** `afterMs` counts from the start of the command. */
	readonly steps: readonly (StepResult & { readonly afterMs: number })[];
	readonly next: string;
}

const QUESTIONS: Readonly<Record<StepName, string>> = {
	sectors: 'Is every live sector found?',
	read: "Do one deadline's sectors read correctly?",
	'landed-proof': "Does the miner's latest proof on the chain verify here?",
	'own-proof': 'Does our proof of a real partition verify?',
};
const STATUSES = {
	passed: { label: 'passed ', color: 'green' },
	'not-run': { label: 'not run', color: 'yellow' },
	failed: { label: 'FAILED ', color: 'red' },
} as const;
const INDENT = ' '.repeat(11);
/** Above this, the miners that passed a step share one line. */
const MINERS_SHOWN = 3;
/** For one step and status. */
const LINES_SHOWN = 8;
/** Stands for an address that contains a secret. */
const API_INFO = 'API_INFO';
const NOT_TESTED =
	"Not tested: finding, reading and proving sectors. That needs the miner's own disks, named with --storage.";
const VERIFIED = `Success: poster-node reads this chain, and its challenges and verifier agree with a real proof.
Nothing was sent or changed. ${PUBLIC_GUIDE} has the next checks, and says what to send us.`;

/** Without storage, the three steps that need it share one sentence, and verified proofs are a success. */
export function renderEvaluation({ ok, steps, next }: Evaluation, hasStorage: boolean): string {
	const shown = STEPS.filter((step) => hasStorage || step === 'landed-proof');
	const answers = shown.flatMap((step) => [
		QUESTIONS[step],
		...Object.keys(STATUSES).flatMap((status) =>
			groupLines(steps.filter((one) => one.step === step && one.status === status)),
		),
	]);
	if (!hasStorage) answers.push('', NOT_TESTED);
	if (!hasStorage && steps.every(({ step, status }) => status === 'passed' || !shown.includes(step)))
		return ['', ...answers, '', VERIFIED].join('\n');
	const watch = `${ok ? '' : 'follow the advice above, and '}create a node that only watches (docs/guides/watch.md)`;
	const purpose = canWatch(steps) ? watch : 'follow the advice, and repeat';
	const hint = next.includes(API_INFO) ? [`Replace ${API_INFO} with the value that you passed.`] : [];
	return ['', ...answers, '', `Nothing was sent or changed. Next, ${purpose}:`, `  ${next}`, ...hint].join('\n');
}

/** The final screen can be an hour away, so a failure shows its details and advice at once. */
export function renderProgress(result: StepResult): string {
	return result.status === 'failed' ? groupLines([result]).join('\n') : resultLine(result);
}

function resultLine({ status, miner, text }: StepResult): string {
	const { label, color } = STATUSES[status];
	return `  ${styleText(color, label)}  ${miner === null ? '' : `${miner}: `}${text}`;
}

/** The results of one step that have the same status. */
function groupLines(results: readonly StepResult[]): string[] {
	const [first] = results;
	if (first === undefined) return [];
	const isSummed = results.length > MINERS_SHOWN && first.status === 'passed';
	const sameText = groupRows(results, ({ text, details }) => JSON.stringify([text, details]));
	const all = isSummed ? [countMiners(first, results)] : sameText.map(nameMiners);
	const lines = all.flatMap((one) => [resultLine(one), ...(one.details ?? []).map((line) => INDENT + line)]);
	const more = lines.length - LINES_SHOWN;
	return [
		...(more > 1 ? [...lines.slice(0, LINES_SHOWN), `${INDENT}… and ${more} more lines, which --json has`] : lines),
		...new Set(results.flatMap(({ advice }) => (advice === undefined ? [] : INDENT + advice))),
	];
}

/** One result that says only how many miners passed. */
function countMiners(first: StepResult, results: readonly StepResult[]): StepResult {
	const details = results.flatMap(({ miner, details: lines = [] }) => lines.map((line) => `${miner}: ${line}`));
	return { ...first, miner: null, text: `${results.length} miners`, details };
}

/** One result for miners with the same text, which names them all. */
function nameMiners(equal: readonly StepResult[]): StepResult {
	return { ...(equal[0] as StepResult), miner: minersText(equal.flatMap(({ miner }) => miner ?? [])) || null };
}

/**
 * True if the evaluation found sectors. We then suggest a watching node even if a step has failed, because a miner
 * that has lost a sector needs monitoring most.
 */
function canWatch(steps: readonly StepResult[]): boolean {
	return steps.some(({ step, facts }) => step === 'sectors' && Number(facts?.['found']) > 0);
}

/** Repeats the flags of this run, without a token or an API key. */
export function nextCommand(flags: SurveyFlags, steps: readonly StepResult[]): string {
	const { gpus, slots, epoch } = flags;
	const setup = {
		from: flags.from,
		'conf-dir': flags.confDir,
		network: flags.network,
		miner: flags.miner?.map(minerAddress).join(),
		'full-node': flags.fullNode?.map(withoutSecret),
		'token-file': flags.tokenFile,
		storage: flags.storage,
		'sector-size': flags.sectorSize,
		params: flags.params,
		'test-parameters': flags.testParameters,
		epoch: epoch && `${epoch}ms`,
	};
	const command = canWatch(steps) ? 'init' : 'evaluate';
	const commandFlags = command === 'init' ? { roles: 'chain,storage' } : { gpus: gpusValue(gpus), slots };
	// An unset flag is left out, and one with a list is repeated for each value.
	const words = Object.entries({ ...commandFlags, ...setup }).flatMap(([name, values]) =>
		[values ?? []].flat().flatMap((value) => [`--${name}`, String(value)]),
	);
	return forOperator(shellCommand(['poster-node', command, ...words]));
}

function gpusValue(gpus: SurveyFlags['gpus']): string | undefined {
	if (typeof gpus !== 'object') return gpus;
	return gpus.length === 0 ? 'none' : `device=${gpus.join()}`;
}

function withoutSecret(apiInfo: string): string {
	const { href, label, token } = parseApiInfo(apiInfo);
	return token === undefined && href === label ? href : API_INFO;
}
