/**
 * The progress and the result of `recover`. It checks each faulty sector, and finds it `good` or `bad`. A good one
 * counts as `recovering` once its declaration is on chain.
 */
import type { DeadlineRecovery, RecoverReport } from '../../node/entry/reports.ts';
import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { safeText } from '../../text/safe-text.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const COLUMNS: readonly Column<DeadlineRecovery>[] = [
	numberColumn('Deadline', ({ deadline }) => deadline),
	numberColumn('Faulty', ({ faulty }) => faulty),
	numberColumn('Bad', ({ good, bad }) => (good + bad === 0 ? '-' : String(bad))),
	numberColumn('Recovering', ({ recovering }) => recovering),
	textColumn('Result', resultOf),
];

function resultOf({ state, reason, close, faultCutoff, good }: DeadlineRecovery): string {
	if (state === 'declared') return `${good === 0 ? 'already ' : ''}declared; power returns by epoch ${close}`;
	if (state === 'bad') return `repair the bad sectors before epoch ${faultCutoff}`;
	if (state === 'past-cutoff') return `past the fault cutoff; can be declared from epoch ${close}`;
	return `${state}: ${safeText(reason ?? '')}`;
}

function total({ deadlines }: Pick<RecoverReport, 'deadlines'>, key: 'faulty' | 'good' | 'bad' | 'recovering'): number {
	return deadlines.reduce((sum, deadline) => sum + deadline[key], 0);
}

export function recoverProgress(report: Pick<RecoverReport, 'deadlines'>): [what: string, text: string, share: number] {
	const faulty = total(report, 'faulty');
	if (report.deadlines.some(({ state }) => state === 'checking')) {
		const checked = total(report, 'good') + total(report, 'bad');
		return ['check', `Checked ${checked} of ${countOf(faulty, 'faulty sector')}.`, checked / faulty];
	}
	const recovering = total(report, 'recovering');
	return ['declare', `Waiting for the chain: ${recovering} of ${faulty} declared.`, recovering / faulty];
}

export function renderRecoveries(reports: readonly RecoverReport[]): string {
	const healthy = reports.filter(({ deadlines, notFaulty }) => deadlines.length + notFaulty.length === 0);
	const verb = healthy.length === 1 ? 'has' : 'have';
	const summary = `${minersText(healthy.map(({ miner }) => miner))} ${verb} no faulty sectors.`;
	const others = reports.filter((report) => !healthy.includes(report)).map(renderRecover);
	return [...others, ...(healthy.length > 0 ? [summary] : [])].join('\n\n');
}

function problemText({ sector, node, path, cause, detail }: RecoverReport['problems'][number]): string {
	const onNode = node ? ` on ${node}` : '';
	const inPath = path && !detail.includes(path) ? ` in ${path}` : '';
	return safeText(`Sector ${sector}${onNode}${inPath}: ${cause} (${detail})`);
}

function renderRecover(report: RecoverReport): string {
	const { miner, deadlines, notFaulty, problems } = report;
	const healthy = notFaulty.length === 0 ? [] : [`Not faulty, so nothing to declare: ${notFaulty.join(', ')}.`];
	if (deadlines.length === 0) return healthy.join();
	const unlisted = total(report, 'bad') - new Set(problems.map(({ sector }) => sector)).size;
	return [
		`${miner}: ${total(report, 'recovering')} of ${total(report, 'faulty')} faulty sectors are declared recovered.`,
		renderTable(COLUMNS, deadlines),
		...deadlines.flatMap(({ deadline, messages }) => messages.map((cid) => `Message for deadline ${deadline}: ${cid}`)),
		...problems.map(problemText),
		...(unlisted > 0
			? [`${unlisted} more are bad. See \`poster-node check --miner ${miner} --deadline N --faulty --only-bad\`.`]
			: []),
		...healthy,
	].join('\n');
}
