/**
 * Finds the pages about which the operator had nothing to do, from the webhooks and the operator's own actions.
 *
 * Without a fault every page is needless, also during approved work. A fault needs one page. A further page is needed
 * only if it changes the operator's task, because it names another miner or leaves less time.
 */
import { isDeepStrictEqual } from 'node:util';
import { headline } from '../oracle.ts';
import type { Played } from '../play.ts';
import type { Notification } from '../receivers.ts';

/** The epochs in which something was broken without notice. */
export interface Fault {
	readonly from: number;
	readonly until: number;
}

export const isPage = ({ status, severity }: Notification): boolean => status === 'firing' && severity === 'critical';

/** The earliest epoch in which the time left of one of these messages ends. */
export const endOf = (messages: readonly Notification[]): number =>
	Math.min(...messages.map(({ epoch, epochsLeft }) => epoch + (epochsLeft ?? Infinity)));

const minersOf = ({ miners = [], verdicts = [] }: Notification): string[] => [
	...miners,
	...verdicts.map(({ miner }) => miner),
];

export function needlessPages(notifications: readonly Notification[], fault?: Fault): Notification[] {
	const pages = notifications.filter(isPage);
	const needed: Notification[] = [];
	for (const page of pages) {
		const isBroken = fault !== undefined && page.epoch >= fault.from && page.epoch <= fault.until;
		if (isBroken && isNews(page, needed)) needed.push(page);
	}
	return pages.filter((page) => !needed.includes(page));
}

export type JudgedPages = Pick<Played, 'findings' | 'faults' | 'messages'>;

/** After a fault has paged in time, one page that was not needed fails no seed. It counts against the run's budget. */
export function judgePages(notifications: readonly Notification[], fault?: Fault): JudgedPages {
	const pages = notifications.filter(isPage);
	const needless = needlessPages(pages, fault);
	const isFurther = needless.length === 1 && needless[0] !== pages[0];
	const rule = isFurther ? 'extraNotifications' : 'needlessPage';
	const faults = Number(pages.length > needless.length);
	const findings = needless.map((page) => ({ rule, detail: headline(page) }));
	return { findings, faults, messages: faults + needless.length };
}

/** For a seed whose needless pages are known. A missing, a further or a different page fails it. */
export function expectPages({ findings }: JudgedPages, expected: readonly string[]): JudgedPages {
	const sent = findings.map(({ detail }) => detail);
	if (isDeepStrictEqual(sent, expected)) return { findings: [] };
	return { findings: [...findings, { rule: 'error', detail: `expected exactly: ${expected.join('; ')}` }] };
}

function isNews(page: Notification, earlier: readonly Notification[]): boolean {
	if (earlier.length === 0 || endOf([page]) < endOf(earlier)) return true;
	const named = earlier.flatMap(minersOf);
	return minersOf(page).some((miner) => !named.includes(miner));
}
