/**
 * Runs a command such as `check` or `recover` for the miners of --miner.
 *
 * For one miner, the result or the error is the command's own. For several, each miner is done, skipped or failed, and
 * the output lists all three kinds.
 */

import { actorIdOfAddress, minerAddress } from '../../codec/chain/address.ts';
import { expected, PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { chooseMiner } from '../../node/entry/home.ts';
import type { ModeRow } from '../../node/entry/roster.ts';
import { mapAtOnce } from '../../ports/semaphore.ts';
import { minersText } from '../../text/lists.ts';
import { EXIT, errorJson, usageError } from '../process/exit.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';
import type { ProgressLine } from '../terminal/progress-line.ts';
import type { ControlClient } from './control-client.ts';

export interface MinersOptions extends CommonOptions {
	/** Empty means all. */
	readonly miner?: readonly ActorId[];
}

interface MinerCommand<T> {
	/** Without a miner, the node chooses the roster's only one. */
	run(miner: ActorId | undefined): Promise<T>;
	render(results: readonly T[]): string;
	/** How many miners run at once. */
	readonly atOnce: number;
	/** Error codes which mean that there is nothing to do for a miner. They fail the command only if no miner is left. */
	readonly skips?: readonly string[];
	/** It is cleared before the results are printed. */
	readonly line?: ProgressLine;
}

interface Failure {
	readonly miner: string;
	readonly error: PosterError;
}

export function isSeveral({ miner }: MinersOptions): boolean {
	return miner !== undefined && new Set(miner).size !== 1;
}

export function requireOneMiner(options: MinersOptions): void {
	if (isSeveral(options)) throw usageError('sector numbers belong to one miner', 'Name that miner with --miner.');
}

/** The roster's rows for `wanted`, or all of them. Rejects `unknown-miner`. */
export async function chosenMiners(node: ControlClient, wanted: readonly ActorId[] = []): Promise<readonly ModeRow[]> {
	const { miners } = await node.get('/modes');
	const inRoster = miners.map(({ miner }) => actorIdOfAddress(miner));
	const addresses = wanted.map((miner) => minerAddress(chooseMiner(inRoster, miner)));
	return miners.filter(({ miner }) => wanted.length === 0 || addresses.includes(miner));
}

/** Prints and returns the results. One miner's error does not stop the others. */
export async function forMiners<T>(
	node: ControlClient,
	options: MinersOptions,
	command: MinerCommand<T>,
): Promise<readonly T[]> {
	if (!isSeveral(options)) {
		const result = await command.run(options.miner?.[0]).finally(() => command.line?.done());
		printResult(options.json, result, () => command.render([result]));
		return [result];
	}
	const miners = (await chosenMiners(node, options.miner)).map(({ miner }) => miner);
	const outcomes = await mapAtOnce(miners, command.atOnce, (miner) =>
		command.run(actorIdOfAddress(miner)).catch((error: unknown): Failure => ({ miner, error: expected(error) })),
	);
	command.line?.done();
	const results = outcomes.filter((outcome): outcome is T => !isFailure(outcome));
	const isSkip = ({ error }: Failure): boolean => command.skips?.includes(error.code) === true;
	const errors = outcomes.filter(isFailure);
	const skipped = errors.filter(isSkip);
	const failed = errors.filter((failure) => !isSkip(failure));
	const json = (list: readonly Failure[]): object[] => list.map(({ miner, error }) => ({ miner, ...errorJson(error) }));
	printResult(options.json, { miners: results, skipped: json(skipped), failed: json(failed) }, () =>
		[
			...failureLines('Failed for', failed, true),
			...(results.length > 0 ? [command.render(results)] : []),
			...failureLines('Skipped', skipped, results.length === 0),
		].join('\n'),
	);
	if (failed.length > 0 || results.length === 0) process.exitCode = EXIT.failed;
	return results;
}

function isFailure(outcome: unknown): outcome is Failure {
	return (outcome as Partial<Failure>).error instanceof PosterError;
}

/** Miners with the same error code share the first one's message. */
function failureLines(verb: string, failures: readonly Failure[], withAdvice: boolean): readonly string[] {
	return [...Map.groupBy(failures, ({ error }) => error.code).values()].flatMap((group) => {
		const { message, advice } = (group[0] as Failure).error;
		// A message that names a miner is true only of the first one.
		const example = group.length > 1 && /f0\d/.test(message) ? 'for example, ' : '';
		const line = `${verb} ${minersText(group.map(({ miner }) => miner))}: ${example}${message}.`;
		return withAdvice && advice !== undefined ? [line, `  ${advice}`] : [line];
	});
}
