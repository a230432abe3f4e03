/**
 * `claims reset` clears a partition's failures on every node, so that the provers try it again. `claims remove` drops a
 * dry run or a request of the miner software. Both take the IDs that `claims` shows, which are prefixes of a row's
 * `work`.
 */
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { parseList } from '../../input/values.ts';
import type { ClaimRow } from '../../node/entry/reports.ts';
import { REMOVE_CLAIMS, RESET_CLAIMS } from '../../node/entry/roster.ts';
import { connectControl } from '../client/control-client.ts';
import { usageError } from '../process/exit.ts';
import { claimName } from '../render/claims.ts';
import { deliveryText, requireOperator, type SigningOptions, sendOperatorCommand } from '../roster/operator.ts';
import { printJson, printText } from '../terminal/output.ts';

const ID_ADVICE = 'Nothing was changed. `poster-node claims --all` lists the IDs.';

export async function claimsReset(options: SigningOptions, ids: readonly string[]): Promise<void> {
	const rows = findClaims(await allClaims(options), ids);
	const works = rows.map(({ work }) => work);
	const delivery = await sendOperatorCommand(options, RESET_CLAIMS, '', works);
	if (options.json) return printJson({ reset: works, ...delivery });
	for (const row of rows) printText(`Reset ${claimName(row)}.${whyNoRetry(row)}`);
	printText(deliveryText(delivery));
}

export async function claimsRemove(options: SigningOptions, ids: readonly string[]): Promise<void> {
	const rows = findClaims(await allClaims(options), ids);
	const due = rows.find(({ kind }) => kind === 'post');
	if (due !== undefined) {
		throw new PosterError('claims-not-removable', `${claimName(due)} belongs to a real deadline`, {
			advice: 'Nothing was changed. Only dry runs and outside requests can be removed.',
		});
	}
	const works = rows.map(({ work }) => work);
	const delivery = await sendOperatorCommand(options, REMOVE_CLAIMS, '', works);
	if (options.json) return printJson({ removed: works, ...delivery });
	for (const row of rows) printText(`Removed ${row.kind === 'dry' ? 'the whole dry run of ' : ''}${claimName(row)}.`);
	printText(deliveryText(delivery));
}

function whyNoRetry({ result, leftMs }: ClaimRow): string {
	if (result !== null) return ' It keeps its valid proof.';
	return leftMs <= 0 ? ' It is closed, so no prover retries it.' : '';
}

async function allClaims(options: SigningOptions): Promise<readonly ClaimRow[]> {
	await requireOperator(options);
	const node = await connectControl(options.home);
	return (await node.get('/claims', { all: true })).claims;
}

/** An ID is any unambiguous prefix of a work id. */
export function findClaims(claims: readonly ClaimRow[], ids: readonly string[]): readonly ClaimRow[] {
	const prefixes = parseList(ids.join(' ').toLowerCase());
	// A shorter prefix could be a deadline or partition number.
	if (prefixes.length === 0 || prefixes.some((prefix) => !/^[0-9a-f]{4,64}$/.test(prefix))) {
		throw usageError('an ID has 4 to 64 hex digits, such as 3fa9c1d2', ID_ADVICE);
	}
	if (prefixes.length > limits.commandWorks) {
		throw usageError('too many IDs', `Give at most ${limits.commandWorks} at a time.`);
	}
	const rows = prefixes.map((prefix) => {
		const [row, ...others] = claims.filter(({ work }) => work.startsWith(prefix));
		if (row === undefined)
			throw new PosterError('claims-unknown', `no partition has the ID ${prefix}`, { advice: ID_ADVICE });
		if (others.length === 0) return row;
		throw usageError(
			`${prefix} matches ${others.length + 1} partitions`,
			'Give more digits. `claims --json` shows all 64.',
		);
	});
	return [...new Set(rows)];
}
