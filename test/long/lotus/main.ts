/**
 * `POSTER_TEST_LOTUS=DIR npm run gate -- lotus`: climbs the guides beside the real Lotus programs in that folder.
 *
 * It uses only their commands and API, so it is tied to no version. `lotus-worker` needs a hard limit of 100,000 open
 * files. An epoch takes 4 s of real time. The miner has three partitions in each deadline, which lotus-miner sends in
 * one message. ladder.ts has the steps.
 *
 * The chain judges each deadline: every partition lands, no sector is skipped or faulty, and every proof survives a
 * dispute. As a control, a second miner sends a well-formed proof of something else, which must lose its dispute.
 * Only the six steps in which lotus-miner or its worker is down for long may page, and only about that outage or the
 * hidden sectors. A failed run keeps the repos and logs.
 *
 * The stage differs from a provider's site in these ways:
 *
 * - The harness mines the blocks through the daemon's API, because the chain must go on while lotus-miner is dead. So
 *   lotus-miner's own mining is off, and `[winning]` is not tested.
 * - The first node has all roles, and both run as plain processes on one host. The stage `service` tests them under
 *   systemd.
 * - The node's delays in seconds do not shrink with the epoch. It always has under 20 minutes to act, so it pages
 *   without its usual wait.
 *
 * A stock build needs the internet, for the drand beacon and for the parameters, which the stage has it download into
 * `DIR/proof-parameters`. If the build downloads none, Lotus and the mesh share test parameters instead, and the
 * blocks' WinningPoSt is forged to save CPU time. The stage has run only in that second way.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { LADDER, type Notes, type Step } from './ladder.ts';
import { isPage, log, notifications } from './operator.ts';
import { openSite, type Site } from './site.ts';

/** Prints the notifications since the last call. Returns the pages among them that the step does not allow. */
function needlessPages(site: Site, { name, mayPage = [] }: Step): readonly string[] {
	const received = notifications(site);
	site.receiver.requests.length = 0;
	for (const { status, severity, code, summary } of received) log(site, `${status} ${severity}: ${summary} [${code}]`);
	const needless = received.filter(isPage).filter(({ code }) => !mayPage.includes(code));
	return needless.map(({ text }) => `During ${name}:\n${text}`);
}

/** A needless page fails the run only at its end, because the later steps can still be judged. */
async function climb(site: Site): Promise<void> {
	const notes = {} as Notes;
	const pages: string[] = [];
	for (const step of LADDER) {
		log(site, `STEP ${step.name}`);
		const deadline = await step.run(site, notes);
		if (step === LADDER.at(-1)) await site.judge.judgeThrough(deadline);
		else await site.judge.judgeClosed();
		pages.push(...needlessPages(site, step));
	}
	assert.equal(pages.length, 0, pages.join('\n\n'));
}

async function report({ chain, judge, hasTestParameters }: Site): Promise<string> {
	const { Version } = await chain.call('Version');
	const genesis = await chain.call('ChainGetGenesis');
	const first = await chain.call('StateNetworkVersion', genesis.Cids);
	const last = await chain.call('StateNetworkVersion', null);
	const { deadlines, partitions, disputesSurvived } = judge.totals;
	return [
		`Passed beside Lotus ${Version}, with ${hasTestParameters ? 'test' : 'the published'} parameters.`,
		`The network version was ${first} at genesis, and ${last} at the end.`,
		`All ${partitions} partitions of ${deadlines} deadlines landed, and no sector became faulty.`,
		`All ${disputesSurvived} proofs survived a dispute, and the garbage proof lost its own.`,
	].join('\n');
}

async function run(build: string, folder: string): Promise<void> {
	await using stack = new AsyncDisposableStack();
	const site = await openSite(build, folder, stack);
	try {
		await Promise.race([Promise.all([climb(site), site.judge.disputeGarbage()]), site.producer.running]);
	} catch (error) {
		for (const { text } of notifications(site)) console.log(`\n${text}`);
		console.log(await site.operator.type('poster-node status').catch(() => 'The node does not answer.'));
		throw error;
	}
	console.log(await report(site));
}

const folder = await mkdtemp(join(tmpdir(), 'poster-lotus-'));
try {
	await run(resolve(process.env['POSTER_TEST_LOTUS'] ?? ''), folder);
	await rm(folder, { recursive: true });
} catch (error) {
	console.error(error);
	console.error(`The repos and logs are in ${folder}.`);
	// A wait of another task may still be running.
	process.exit(1);
}
