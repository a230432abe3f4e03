/** Commands that report on the whole mesh, or steer its work. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { limits } from '../../domain/limits.ts';
import { command, count, minerId, signingCommand, sizeBytes, withScope } from '../arguments/options.ts';
import { sinceWallMs } from '../arguments/since.ts';

const YEAR_MINUTES = 525_600;

export function addReportCommands(root: Command): void {
	addClaimsCommands(root);
	command(root, 'nodes', "list every member's roles, version, hardware, slots and proof times", ['nodes'])
		.option('--all', 'give every member of a large mesh its own row')
		.action(async (options) => (await import('../commands/reports.ts')).nodes(options));
	const history = command(root, 'history', 'show who proved and signed each partition of the last 90 days', [
		'history --miner f01000 --since 24h',
		'history --since 2026-01-31 --csv > history.csv',
	]);
	withRows(history).action(async (options) => (await import('../commands/reports.ts')).history(options));
	const blocks = command(
		root,
		'blocks',
		'show each WinningPoSt request of the last 90 days, and whether its block is on chain',
		['blocks --miner f01000 --since 24h', 'blocks --since 2026-01-01 --until 2026-02-01 --csv > blocks.csv'],
	);
	withRows(blocks)
		.option('--until <time>', 'the end of the period, in the form of --since', (text) => sinceWallMs(text))
		.action(async (options) => (await import('../commands/reports.ts')).blocks(options));
}

export function addMaintenanceCommands(root: Command): void {
	const plan = command(root, 'plan', 'check whether the next 48 deadlines of each miner fit the measured proof times', [
		'plan',
		'plan --lose prover-2 --add 5PiB',
	]);
	withScope(plan, 'the miner that --add applies to (default: the largest), or else the miners to show')
		.option('--lose <node>', 'plan without this member, or without one of its slots, such as gpu-1/gpu-0', onlyOnce)
		.option('--add <size>', 'plan with this much more raw storage', addedBytes)
		.action(async (options) => (await import('../commands/reports.ts')).plan(options));
	command(root, 'maintenance [node]', "find when a member's machine, the miner software or a full node can be down", [
		'maintenance storage-1 --minutes 40',
		'maintenance --software --minutes 5',
		'maintenance --full-node 10.0.0.5 --minutes 10',
	])
		.option('--software [host]', 'ask about the miner software, or about its machine at this HOST or HOST:PORT')
		.option('--full-node [host]', 'ask about all full nodes at once, or about the one at this HOST or HOST:PORT')
		.option('--miner <address>', "with --software and no host, ask only about this miner's software", minerId)
		.requiredOption('--minutes <count>', 'the downtime, including the restart', count(1, YEAR_MINUTES))
		.action(async (node, options) => (await import('../commands/reports.ts')).maintenance(options, node));
	command(root, 'reload', 'apply the edited config to the running node, as SIGHUP does', ['reload']).action(
		async (options) => (await import('../commands/reload.ts')).reload(options),
	);
	command(root, 'stop', 'shut the node down gracefully', ['stop', 'stop --drain'])
		.option('--drain', 'finish open requests and running proofs first, and wait until the node has stopped')
		.option('--force', 'stop at once and fail the open requests; with --drain, do not wait for a safe interval')
		.action(async (options) => (await import('../commands/stop.ts')).stop(options));
}

function addClaimsCommands(root: Command): void {
	const claims = command(root, 'claims', 'list due partitions with their prover, progress and wait reason', [
		'claims --watch',
		'claims --all --detail',
	])
		.option('--watch', 'refresh until interrupted')
		.option('--all', 'include the closed deadlines of the last proving period')
		.option('--detail', 'show each attempt with its start, elapsed time, heartbeat and error')
		.action(async (options) => (await import('../commands/claims.ts')).claims(options));
	// `claims` itself consumes --home and --json, wherever they stand.
	signingCommand(claims, 'reset <id...>', 'clear failures and quarantine on every node (operator only)', [
		'claims reset 3fa9c1d2',
	]).action(async (ids, { operatorKey }) =>
		(await import('../commands/claims-change.ts')).claimsReset({ ...claims.opts(), operatorKey }, ids),
	);
	signingCommand(claims, 'remove <id...>', 'drop a dry run or an outside request (operator only)', [
		'claims remove 3fa9c1d2',
	]).action(async (ids, { operatorKey }) =>
		(await import('../commands/claims-change.ts')).claimsRemove({ ...claims.opts(), operatorKey }, ids),
	);
}

/** Adds the flags that choose rows of the history. */
function withRows(report: Command): Command {
	return report
		.option('--miner <id>', 'only this miner', minerId)
		.option('--since <time>', 'a duration such as 7d, or a date such as 2026-01-31 (UTC)', (text) => sinceWallMs(text))
		.option(
			'--limit <rows>',
			`only the newest rows (default: ${limits.historyShown} in the table, else all)`,
			count(1, limits.historyRows),
		)
		.addOption(new Option('--csv', 'print the rows as CSV').conflicts('json'));
}

/** Commander would silently keep the last value, and the plan would promise too much. */
function onlyOnce(text: string, before: string | undefined): string {
	if (before !== undefined) throw new InvalidArgumentError('A plan can leave out only one member.');
	return text;
}

function addedBytes(text: string): number {
	const bytes = sizeBytes(text);
	if (/[a-z]/i.test(text) && bytes <= limits.planAddBytes) return bytes;
	throw new InvalidArgumentError('Expected a size with a unit, such as 5PiB, of at most 64EiB.');
}
