/** Reports a weak token, a full node that could not take over, and one on a fork, before the next proof needs them. */

import { expected } from '../../../domain/errors.ts';
import { type Alarm, DEGRADED } from '../../../domain/monitoring/alarms.ts';
import { tokenAdvice } from '../../../domain/monitoring/setup.ts';
import type { LotusChain } from '../../../io/chain/lotus-chain.ts';
import { stepOf } from '../../../io/chain/rpc/errors.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { Needs } from '../../base/node-base.ts';

/** Interval between checks of each full node's API token. Two epochs if that is less. */
export const TOKEN_CHECK_MS = 30_000;
/** Heads are compared twice per epoch to detect forks, but not more often than this. */
const HEAD_CHECK_MIN_MS = 1_000;

/** This component stops no role, so the miners stay safe. */
const HARMLESS = { component: 'token-file', severity: 'warning' } as const;
const BAD_TOKEN_FILE = { ...HARMLESS, title: 'A token file would fail the next start' } as const;

export interface FullNodeCheckParts extends Needs<'tasks' | 'alarms'> {
	readonly chain: LotusChain;
	/** The token file of each full node, in the order of the config. */
	readonly tokenFiles?: () => readonly (string | undefined)[];
	/** Called when a full node begins to lack a key. If all of them lack it, `sender-refused` reports that instead. */
	readonly onMissingKey?: () => void;
}

/**
 * Checks each full node periodically. `permissionFor` gives the permission that its token must have, and `senders` the
 * addresses whose keys its wallet must have.
 *
 * A problem with the token raises `chain-permission` at once, as a warning if another full node does the same work. Any
 * other error raises `full-node-unusable` at the second failed check in a row, or when the full node's record
 * (io/chain/calls/health.ts) shows it degraded. If there is only one full node, `chain-lost` and `sender-refused`
 * already report an outage or a missing key.
 */
export function startFullNodeChecks(
	{ chain, tasks, alarms, tokenFiles = () => [], onMissingKey }: FullNodeCheckParts,
	permissionFor: (url: string) => string,
	senders: () => readonly string[] = () => [],
): void {
	/** The full nodes of the last round of checks. */
	let urls: readonly string[] = [];
	const clear = (url: string): void => {
		alarms.clear('chain-permission', url);
		alarms.clear('full-node-unusable', url);
	};
	const programAt = (url: string): Pick<Alarm['facts'], 'program'> => {
		const program = chain.programAt(url);
		return program ? { program } : {};
	};
	const hasSpare = (permission: string): boolean =>
		urls.some((url) => {
			const health = chain.healthAt(url);
			return health?.canServe && health.failedChecks === 0 && permissionFor(url) === permission;
		});
	const update = async (url: string, check: () => Promise<void>, tokenFile?: string): Promise<void> => {
		const error = await check().catch(expected);
		if (!error) return clear(url);
		const failedChecks = chain.healthAt(url)?.failedChecks;
		if (error.code === 'wallet-no-key' && failedChecks === 1) onMissingKey?.();
		const permission = permissionFor(url);
		const facts = { reason: error.message, advice: error.advice ?? '', ...stepOf(error), ...programAt(url) };
		// `methods` names the API methods that the full node lacks. `optional` means that proofs can do without them.
		const { methods, optional } = error.meta;
		const isReportedElsewhere = !chain.hasFallback && methods === undefined && optional !== true;
		const mayBeRestart = failedChecks === 1;
		// An outage says nothing about the token or an earlier warning, so those alarms stay as they are.
		if (error.code === 'chain-permission' || error.code === 'chain-token') {
			const override = error.code === 'chain-token' ? BAD_TOKEN_FILE : hasSpare(permission) && HARMLESS;
			const advice = tokenAdvice(facts.program, permission, tokenFile && shellCommand([tokenFile]));
			const fix = { advice, ...(tokenFile !== undefined && { path: tokenFile }) };
			alarms.raise('chain-permission', url, { permission, ...facts, ...override, ...fix });
		} else if (!isReportedElsewhere && !mayBeRestart) {
			const stopsProofs = methods !== undefined && optional !== true && chain.whyNoneServes !== undefined;
			const severity = stopsProofs && ({ severity: 'critical' } as const);
			alarms.raise('full-node-unusable', url, {
				...facts,
				...(typeof methods === 'string' && { methods }),
				...(optional === true && { code: DEGRADED }),
				...severity,
			});
		}
	};
	const epochMs = (): number => chain.blockDelaySeconds * 1000;
	const checkMs = (): number => Math.min(TOKEN_CHECK_MS, 2 * epochMs() || TOKEN_CHECK_MS);
	tasks.every('full-node-checks', checkMs, async () => {
		const checks = chain.checks(permissionFor, chain.hasFallback ? senders() : []);
		const files = tokenFiles();
		// A reload may have removed a full node.
		for (const url of urls) if (!checks.has(url)) clear(url);
		urls = [...checks.keys()];
		await Promise.all([...checks].map(([url, check], index) => update(url, check, files[index])));
	});
	const pauseMs = (): number => Math.max(HEAD_CHECK_MIN_MS, epochMs() / 2);
	tasks.every('full-node-heads', pauseMs, async () => {
		const advice = 'Reconnect, upgrade or resync the full node with the lighter chain.';
		const forks = (await chain.compareHeads()).map(([url, heavier]) => {
			const reason = `The full node at ${url} follows a lighter chain than ${heavier}`;
			return [url, { reason, advice, ...programAt(url) }] as const;
		});
		alarms.replace('full-nodes-disagree', new Map(forks));
	});
}
