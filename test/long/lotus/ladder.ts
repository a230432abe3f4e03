/**
 * The steps of the guides, from `evaluate` to the take-over. Each step ends when a deadline's proofs have landed, which
 * leaves the next step about two minutes before the following challenge.
 *
 * Each line says what the operator does, and where the proofs must come from:
 * - evaluate: runs `evaluate`, whose four steps must pass. From lotus-miner.
 * - watch and shadow: types the `init` that it printed, and adds a webhook and the prover. From lotus-miner.
 * - rescue: waits for the page about a killed lotus-miner, and types its command. From the mesh, with the borrowed key.
 * - the way back: starts lotus-miner, and returns to shadow mode. From lotus-miner.
 * - restart: keeps lotus-miner down until the window of `maintenance` ends. From lotus-miner.
 * - standby alone: creates a sender, stands by, and kills lotus-miner. From the mesh.
 * - a late batch: sets `--before-close 50`, and starts lotus-miner after that epoch, with a partition that the mesh
 *   cannot read. From lotus-miner.
 * - idle standby: stands by beside a healthy lotus-miner. From lotus-miner.
 * - a dead worker: adds PoSt workers, and a storage server with a worker and a second node; kills that worker, which
 *   the page must name. From the mesh.
 * - sending first: sets `--before-close 59`, and detaches the storage server's disk from its worker. From the mesh.
 * - a change-over: sets active mode, edits lotus-miner's config without a restart, restarts our node, and kills the
 *   storage worker. From the mesh.
 * - attach: adds the adapter, and stops the WindowPoSt worker. From lotus-miner, which can get them only from the mesh.
 * - take over: sets active mode, and turns off lotus-miner's WindowPoSt, which `status` must see. From the mesh.
 */
import assert from 'node:assert/strict';
import { copyFile, mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../support/free-port.ts';
import { fromGuide, snippetOf } from '../../support/guides.ts';
import { type Deadline, MINER } from './chain.ts';
import {
	alertsConfig,
	beginMaintenance,
	isPage,
	landedBy,
	nextDeadline,
	nextToOpen,
	notifications,
	printed,
	type,
	untilSafe,
	waitFor,
} from './operator.ts';
import { membersOf } from './rpc.ts';
import type { Site } from './site.ts';
import { addStorageServer, serverDisk } from './storage-server.ts';

/** What the operator carries from one step to a later one. */
export interface Notes {
	/** The command that `evaluate` printed. */
	init: string;
	/** The address from which lotus-miner sends. */
	worker: string;
	/** The address from which the mesh sends. */
	sender: string;
}

export interface Step {
	readonly name: string;
	/** The alarms that may page. Any other page fails the step. */
	readonly mayPage?: readonly string[];
	/** Returns the deadline whose proofs it has seen land. */
	run(site: Site, notes: Notes): Promise<Deadline>;
}

/** Beside a sound lotus-miner, standby sends from this many epochs before the close. */
const STANDBY_EPOCHS = 20;
/** Standby's epoch in the step with a late batch. It is earlier, so that a slow lotus-miner has the time to prove. */
const LATE_BATCH_EPOCHS = 50;
/** With this setting, standby sends from one epoch after the opening. */
const FIRST_EPOCHS = 59;
const PROBE_EPOCHS = 10;
const OUTAGE = ['miner-software-down', 'deadline-at-risk'];

export const LADDER: readonly Step[] = [
	{ name: 'evaluate', run: evaluate },
	{ name: 'watch and shadow', run: shadow },
	{ name: 'the death of lotus-miner, and the rescue', mayPage: OUTAGE, run: rescue },
	{ name: 'the way back from the rescue', run: returnFromRescue },
	{ name: 'a restart that uses the whole window of `maintenance`', mayPage: OUTAGE, run: restartInWindow },
	{ name: 'standby without lotus-miner', mayPage: OUTAGE, run: standByAlone },
	{ name: 'standby beside a late batch', mayPage: [...OUTAGE, 'sectors-at-risk'], run: standByLateBatch },
	{ name: 'standby beside a healthy lotus-miner', run: standByIdle },
	{ name: 'standby beside a dead storage worker', mayPage: ['miner-software-down'], run: standByDeadWorker },
	{ name: 'standby that sends first, with a store that Lotus cannot read', run: standByFirst },
	{ name: 'a change-over beside a dead storage worker', mayPage: ['miner-software-down'], run: changeOverDeadWorker },
	{ name: 'attach', run: attach },
	{ name: 'take over', run: takeOver },
];

async function evaluate(site: Site, notes: Notes): Promise<Deadline> {
	const { chain, programs } = site;
	notes.worker = await chain.call('StateAccountKey', await chain.ownerOf(MINER), null);
	const deadline = await chain.deadlineAfter(MINER, 0);
	await landedBy(site, deadline, notes.worker);

	// Only a private chain needs these two flags.
	const parameters = site.hasTestParameters ? ` --test-parameters ${programs.parameters}` : '';
	const command = `${fromGuide('evaluate', 'evaluate')} --epoch ${chain.epochMs}ms${parameters} --json`;
	const { steps, next } = JSON.parse(await type(site, command));
	assert.equal(steps.map(({ status }) => status).join(), 'passed,passed,passed,passed', JSON.stringify(steps));
	notes.init = next;
	return deadline;
}

async function watch(site: Site, notes: Notes): Promise<void> {
	const { operator, receiver } = site;
	await type(site, `${notes.init} --name chain-1 --listen 127.0.0.1:${await freePort()}`);
	await operator.restartService();
	await operator.addToConfig(alertsConfig(site));
	await type(site, fromGuide('watch', 'reload'));
	await type(site, fromGuide('watch', 'alerts test'));
	assert.notDeepEqual(notifications(site), []);
	receiver.requests.length = 0;
	await untilSafe(site, /lotus-miner/);
	await type(site, fromGuide('watch', 'doctor'));
}

async function shadow(site: Site, notes: Notes): Promise<Deadline> {
	const { operator } = site;
	await watch(site, notes);
	await operator.addToConfig(snippetOf('watch', '[prover]'));
	await type(site, fromGuide('watch', 'params fetch'));
	await type(site, fromGuide('watch', 'roster set'));
	await operator.restartService();
	await untilSafe(site, /can prove/);

	const deadline = await provenByLotus(site, notes);
	await waitFor(site, 'the history compares the proofs of all partitions', async () => {
		const { rows } = await operator.json(fromGuide('watch', 'history'));
		return rows.filter((row) => row.deadline === deadline.index && row.leadMs !== null).length === 3;
	});
	return deadline;
}

/** The operator does nothing until a page prints the command. */
async function rescue(site: Site, notes: Notes): Promise<Deadline> {
	const deadline = await nextDeadline(site);
	await site.miner.kill();
	const pages = () => notifications(site).filter(isPage);
	await waitFor(site, 'a page', () => pages().length > 0);
	assert.equal(pages()[0].code, 'miner-software-down');

	const offer = /poster-node mode [^`\n]+/;
	await waitFor(site, 'a page offers the rescue', () => offer.test(pages().at(-1).text));
	await type(site, printed(pages().at(-1).text, offer));
	await landedBy(site, deadline, notes.worker);
	return deadline;
}

async function returnFromRescue(site: Site, notes: Notes): Promise<Deadline> {
	await site.miner.start();
	await type(site, fromGuide('stand-by', 'mode f01000 standby'));
	const deadline = await provenByLotus(site, notes);
	const isAccepted = () => type(site, 'poster-node mode f01000 shadow').then(Boolean, () => false);
	await waitFor(site, "lotus-miner's proof ends the rescue", isAccepted);
	await untilSafe(site);
	return deadline;
}

/** In shadow mode only lotus-miner can save the deadline, so the window's end is put to the test. */
async function restartInWindow(site: Site, notes: Notes): Promise<Deadline> {
	const { miner } = site;
	const deadline = await nextDeadline(site);
	const backByMs = await beginMaintenance(site, deadline);
	assert.notEqual(backByMs, null, 'the next deadline needs lotus-miner');
	await miner.stop();
	await sleep(backByMs - miner.startMs - Date.now());
	await miner.start();
	await landedBy(site, deadline, notes.worker);
	return deadline;
}

/** Does the steps that `senders` prints. Returns the sender. */
async function createSender(site: Site): Promise<string> {
	const { chain } = site;
	const senders = 'poster-node roster miner senders --miner f01000';
	const steps = await type(site, senders);
	const transfer = printed(steps, /lotus send \w+ \d+/);
	await waitForMessage(site, await type(site, transfer));
	await waitForMessage(site, await type(site, printed(steps, /lotus-miner .*control set[^#\n]+/).trim()));
	await waitFor(site, 'the roster has the sender', async () => /has a sender/.test(await type(site, senders)));
	return chain.call('StateAccountKey', transfer.split(' ')[2], null);
}

async function standByAlone(site: Site, notes: Notes): Promise<Deadline> {
	notes.sender = await createSender(site);
	await type(site, fromGuide('stand-by', 'mode f01000 standby'));
	await untilSafe(site);
	const deadline = await nextToOpen(site);
	await site.miner.kill();
	const [first] = await landedBy(site, deadline, notes.sender);
	assert.ok(first.epoch < deadline.close - STANDBY_EPOCHS, 'standby does not wait for software that is down');
	await site.miner.start();
	await untilSafe(site);
	return deadline;
}

/**
 * lotus-miner is late, and has a new disk with one partition that the mesh cannot read. It sends all three partitions
 * in one message, so any proof that the mesh sent first would make the chain refuse that message.
 */
async function standByLateBatch(site: Site, notes: Notes): Promise<Deadline> {
	const { chain, miner, programs } = site;
	// The sectors must move before the challenge, or the mesh has already read them.
	const deadline = await nextDeadline(site);
	const sectors = membersOf((await chain.partitions(MINER, deadline))[1].AllSectors);
	const newDisk = join(programs.folder, 'new-disk');
	await type(site, `poster-node mode f01000 standby --before-close ${LATE_BATCH_EPOCHS}`);
	// With a list of paths, as on a storage server, the node does not learn of the new disk.
	await editConfig(site, /^lotus_storage = .*/m, `paths = ["${miner.disk}"]`);
	await type(site, 'poster-node reload');
	await type(site, `lotus-miner storage attach --init --store ${newDisk}`);
	await miner.stop();
	await moveSectors(sectors, miner.disk, newDisk);

	await chain.untilEpoch(deadline.close - LATE_BATCH_EPOCHS + 4);
	await miner.start();
	await landedBy(site, deadline, notes.worker);
	await moveSectors(sectors, newDisk, miner.disk);
	return deadline;
}

/** lotus-miner has run since before this deadline's challenge, so standby waits for it. */
async function standByIdle(site: Site, notes: Notes): Promise<Deadline> {
	await type(site, `poster-node mode f01000 standby --before-close ${STANDBY_EPOCHS}`);
	await untilSafe(site);
	const nonce = await site.chain.call('MpoolGetNonce', notes.sender);
	const deadline = await provenByLotus(site, notes);
	assert.equal(await site.chain.call('MpoolGetNonce', notes.sender), nonce, 'the mesh has sent nothing');
	return deadline;
}

/** lotus-miner would skip the worker's sector, and send its message long before standby's epoch. */
async function standByDeadWorker(site: Site, notes: Notes): Promise<Deadline> {
	const { storageWorker } = site;
	const pages = () => notifications(site).filter(isPage);
	await addStorageServer(site);
	const deadline = await nextDeadline(site);
	assert.deepEqual(pages(), [], 'healthy workers page nobody');
	assert.doesNotMatch(await site.operator.type('poster-node status'), /not\s+watched|had\s+none/);
	await storageWorker.kill();

	await landedBy(site, deadline, notes.sender);
	await waitFor(site, 'a page', () => pages().length > 0);
	assert.ok(pages()[0].text.includes(storageWorker.hostPort), 'the page names the worker');
	await storageWorker.start();
	await untilSafe(site);
	return deadline;
}

/**
 * No probe shows a detached store, because only an admin token can read lotus-miner's index. lotus-miner would skip the
 * store's sector, and send four epochs after the opening (`SubmitConfidence` in wdpost_changehandler.go).
 */
async function standByFirst(site: Site, notes: Notes): Promise<Deadline> {
	const { storageWorker } = site;
	await type(site, `poster-node mode f01000 standby --before-close ${FIRST_EPOCHS}`);
	const deadline = await nextAfterProbes(site);
	await type(site, storageWorker.command(`storage detach --really-do-it ${serverDisk(site)}`));
	assert.match(await type(site, `lotus-miner proving check --only-bad ${deadline.index}`), /\bbad \(/);

	await landedBy(site, deadline, notes.sender);
	await type(site, storageWorker.command(`storage attach ${serverDisk(site)}`));
	const warnings = notifications(site).filter(({ status, code }) => status === 'firing' && code === 'standby-sending');
	assert.deepEqual(warnings, [], 'a proof that is sent first does not show that lotus-miner is late');
	await type(site, `poster-node mode f01000 standby --before-close ${STANDBY_EPOCHS}`);
	return deadline;
}

/**
 * lotus-miner's config has WindowPoSt off, but its process still has it on. It would skip the worker's sector, and send
 * four epochs after the opening. The step ends in standby mode, with the config as it was.
 */
async function changeOverDeadWorker(site: Site, notes: Notes): Promise<Deadline> {
	const { miner, operator, storageWorker } = site;
	assert.match(await type(site, fromGuide('take-over', 'mode f01000 active')), /take-over is not finished/);
	await miner.configure('DisableWindowPoSt = true');
	await operator.restartService();
	await untilTakeOver(site, /not finished.*has changed since its start/);
	await untilSafe(site);
	const deadline = await nextDeadline(site);
	await storageWorker.kill();

	await landedBy(site, deadline, notes.sender);
	await waitFor(site, 'a page names the worker', () =>
		notifications(site).some((one) => isPage(one) && one.text.includes(storageWorker.hostPort)),
	);
	await storageWorker.start();
	await miner.configure('');
	await untilTakeOver(site, /not finished.*still has its WindowPoSt on/);
	await type(site, `poster-node mode f01000 standby --before-close ${STANDBY_EPOCHS}`);
	await untilSafe(site);
	return deadline;
}

function untilTakeOver(site: Site, state: RegExp): Promise<void> {
	return waitFor(site, `the take-over is ${state}`, async () =>
		state.test(await site.operator.type('poster-node status')),
	);
}

/** Once the other WindowPoSt worker has stopped, only the mesh can make a proof with the sector on the storage server. */
async function attach(site: Site, notes: Notes): Promise<Deadline> {
	const { miner, operator, programs } = site;
	await copyFile(join(programs.minerRepo, 'token'), join(operator.home, 'miner-token'));
	await editConfig(site, /^nice = 19/m, '');
	await operator.addToConfig(`[lotus_worker]
api_info = [{ url = "${miner.hostPort}", token_file = "miner-token" }]
listen = "127.0.0.1:${await freePort()}"
`);
	await operator.restartService();
	await waitFor(site, 'lotus-miner lists the worker', async () =>
		/poster-node-chain-1-window/.test(await programs.type('lotus-miner proving workers')),
	);
	await site.windowWorker.stop();
	const deadline = await provenByLotus(site, notes);
	const [adapter] = (await operator.json('poster-node status')).adapters;
	assert.ok(adapter.lastRequestWallMs >= site.chain.timeOf(deadline.challenge), 'lotus-miner has asked the mesh');
	await type(site, `lotus-miner proving compute window-post ${deadline.index}`);
	return deadline;
}

async function takeOver(site: Site, notes: Notes): Promise<Deadline> {
	const { miner } = site;
	await type(site, fromGuide('take-over', 'mode f01000 active'));
	await miner.configure('DisableWindowPoSt = true');
	await beginMaintenance(site);
	const deadline = await nextToOpen(site);
	await miner.stop();
	await miner.start();
	await untilSafe(site);
	await landedBy(site, deadline, notes.sender);
	await untilTakeOver(site, /take-over is finished/);
	return deadline;
}

/** With its default batching, lotus-miner sends a deadline's three partitions in one message. */
async function provenByLotus(site: Site, notes: Notes): Promise<Deadline> {
	const deadline = await nextAfterProbes(site);
	const landed = await landedBy(site, deadline, notes.worker);
	assert.equal(landed.length, 1);
	return deadline;
}

/** The probes must see the last stop or start before the challenge, or standby sends first because of it. */
async function nextAfterProbes({ chain }: Site): Promise<Deadline> {
	return chain.deadlineAfter(MINER, (await chain.height()) + PROBE_EPOCHS);
}

/** `output` is that of the Lotus command that sent the message. */
async function waitForMessage({ chain }: Site, output: string): Promise<void> {
	const { Receipt } = await chain.call('StateWaitMsg', { '/': printed(output, /bafy\w+/) }, 1, -1, true);
	assert.equal(Receipt.ExitCode, 0);
}

async function editConfig({ operator }: Site, setting: RegExp, replacement: string): Promise<void> {
	const file = join(operator.home, 'config.toml');
	const config = await readFile(file, 'utf8');
	assert.match(config, setting);
	await writeFile(file, config.replace(setting, replacement));
}

async function moveSectors(sectors: readonly number[], from: string, to: string): Promise<void> {
	for (const kind of ['sealed', 'cache']) {
		await mkdir(join(to, kind), { recursive: true });
		for (const sector of sectors) {
			const name = `s-${MINER.address}-${sector}`;
			await rename(join(from, kind, name), join(to, kind, name));
		}
	}
}
