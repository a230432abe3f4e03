/** Starts the homes and backups that each release wrote, and checks that none of their data is lost. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { ownCommand } from '../../src/cli/demo/processes.ts';
import { loadConfig } from '../../src/node/base/config/config.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { CARDS_FILE, CardNumbers } from '../../src/node/proving/workers/card-numbers.ts';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { fakeLotusMiner } from '../support/programs/lotus/api.ts';
import {
	assertReleasedJson,
	RELEASE_0_2,
	RELEASE_0_8,
	RELEASE_0_9,
	RELEASE_0_10,
	RELEASE_0_13,
	RELEASE_0_14,
	RELEASE_0_16,
	RELEASE_0_17,
	RELEASES,
} from '../support/release.ts';
import { silentLog } from '../support/silent-log.ts';
import { eventually, firstDeadline, HELD_PROVER, unpackHome } from '../support/stored-home.ts';
import { LONG, SWEPT, sweep } from '../support/sweep.ts';

/** The new devnet has executed none of the stored messages, and its genesis may have a faulty sector. */
const NEW_CHAIN_ALARMS = ['submission-stuck', 'sectors-faulty'];

/** CI checks the data of this home, and the gate that of the others. compatibility.test.ts starts most of them too. */
const SAMPLE = [RELEASE_0_2];
/** The homes of 0.13 and later have only the records that those releases added. compatibility.test.ts starts them. */
const HOMES = [...new Set([...SAMPLE, ...RELEASES])].filter(
	(release) => ![RELEASE_0_13, RELEASE_0_14, RELEASE_0_16, RELEASE_0_17].includes(release),
);
const BACKUPS = RELEASES.filter((release) => 'backup' in release.read('home')).reverse();
const STORED = [
	...sweep(SAMPLE.length, HOMES).map((release) => [release, 'home'] as const),
	...sweep(1, BACKUPS).map((release) => [release, 'backup'] as const),
];

for (const [release, source] of STORED) {
	test(`the stored ${source} of ${release.name}`, SWEPT, async (t) => {
		const { stored, folder, cluster, node, software, pushed, editConfig, start, onHome } = await unpackHome(
			t,
			release,
			source,
		);
		// This is the upgrade step for a node with [curio] that serves no blocks.
		await editConfig((text) =>
			/^\[curio]/m.test(text) && !/^\[winning]/m.test(text) ? `winning = false\n${text}` : text,
		);
		await start();
		const firstVersion = (cid) => Object.values(pushed).find((versions) => versions.includes(cid))?.[0];
		/** Skips a check of something that this release did not store. */
		const keeps = (key: string, what: string, check: () => Promise<void>) =>
			key in stored ? t.test(`keeps its ${what}`, check) : undefined;

		await keeps('id', 'identity, roster and sectors', async () => {
			const { id, sectors, epoch } = await onHome('status');
			assert.deepEqual([id, sectors, epoch], [stored.id, stored.sectors, stored.epoch]);
			const { invitations = [], operators, rotation, ...roster } = await onHome('roster show');
			assert.deepEqual(roster, { ...stored.roster, hash: stored.rosterHash });
			assert.partialDeepStrictEqual(operators, [{ name: 'first', inHome: true }]);
			assert.equal(rotation?.generation, stored.meshKey?.generation);
			assert.equal(invitations.length, stored.invitation === undefined ? 0 : 1);
			assert.partialDeepStrictEqual(invitations[0], stored.invitation);
		});

		await keeps('operators', 'spare operator key', async () => {
			assert.deepEqual((await onHome('roster operator list')).operators, stored.operators.operators);
		});

		await keeps('mute', 'muted alarm', async () => {
			assert.partialDeepStrictEqual((await onHome('alerts show')).silences, [stored.mute]);
		});

		await keeps('ack', 'ack, with the harm that it covers', async () => {
			const { silences } = await onHome('alerts show');
			assert.partialDeepStrictEqual(silences, [stored.ack]);
		});

		await keeps('settings', 'settings', async () => {
			const { settings } = await onHome('config show');
			for (const setting of stored.settings) assert.partialDeepStrictEqual(settings, [setting]);
		});

		await keeps('history', 'history', async () => {
			const { rows } = await onHome('history');
			assert.equal(rows.length, stored.history.length);
			assert.partialDeepStrictEqual(rows, stored.history);
		});

		await keeps('events', 'past events', async () => {
			assert.partialDeepStrictEqual((await onHome('history')).events, stored.events);
		});

		await keeps('curio', 'miner software, and probes it with its token', async () => {
			const { tokenFile } = stored.curio;
			const token = tokenFile && (await readFile(join(node.home.paths.root, tokenFile), 'utf8'));
			await eventually('Curio is probed', async () => software.authorizations.length > 0);
			assert.equal(software.authorizations[0], token && `Bearer ${token.trim()}`);
		});

		await keeps('blocks', 'blocks', async () => {
			assert.deepEqual((await onHome('blocks')).rows, stored.blocks);
		});

		await keeps('blockCounts', 'blocks that the mesh did not prove', async () => {
			assert.deepEqual((await onHome('blocks')).blocks, stored.blockCounts.blocks);
		});

		await keeps('senders', 'sender keys', async () => {
			const miners = stored.senders.map(({ miner }) => miner).join();
			assert.partialDeepStrictEqual(
				(await onHome('roster miner senders', '--miner', miners)).miners,
				stored.senders.map((sender) => ({ ...sender, created: false })),
			);
		});

		await keeps('modes', 'modes', async () => {
			assert.partialDeepStrictEqual((await onHome('mode')).miners, stored.modes);
		});

		await keeps('dashboardToken', 'dashboard token', async () => {
			assert.equal(new URL((await onHome('dashboard')).url).hash, `#${stored.dashboardToken}`);
		});

		await keeps('work', 'proof', async () => {
			const claim = async () => (await node.claims()).claims.find(({ work }) => work === stored.work);
			await eventually('the stored proof is verified', async () => Boolean((await claim())?.result));
			assert.equal((await claim())?.result?.proveMs, stored.proveMs);
			const message = stored.messageCid ?? stored.history.find(({ work }) => work === stored.work).message;
			// A shadow proof is never sent.
			if (message === null) return;
			await eventually('the stored message is pushed', async () => firstVersion(message) === message);
			// A message that failed is pending again on the new chain, and has the lower nonce.
			const first = stored.events?.find(({ kind }) => kind === 'message-failed')?.id ?? message;
			await eventually(
				'the claim shows its first message',
				async () => firstVersion((await claim())?.submission?.cid) === first,
			);
		});

		await keeps('messageCid', 'signed messages, and pushes them to a chain that lacks them', async () => {
			const cids = [stored.recoveryCid, stored.messageCid].filter((cid) => cid !== undefined);
			const pending = async () =>
				(await cluster.chain.call('Filecoin.MpoolPending', [null])).map(({ CID }) => CID['/']);
			await eventually('the messages are pushed', async () => (await pending()).length >= cids.length);
			assert.deepEqual((await pending()).map(firstVersion), cids);
		});

		await t.test('raises no alarm about its data, other than for its stored losses', async () => {
			const { history = [], blocks = [], senders = [] } = stored;
			// A backup has the misses that the node found in the chain's history, but not those that it saw happen.
			const misses = source === 'backup' && stored.missedWhileRunning ? [] : history;
			const losses = [
				...blocks
					.filter(({ outcome }) => outcome === 'lost')
					.map(({ miner, epoch }) => `block-lost ${miner} epoch ${epoch}`),
				...misses.filter(({ outcome }) => outcome === 'missed').map(({ work }) => `deadline-missed ${work}`),
			];
			// The new devnet has not funded the stored sender keys.
			const unfunded = senders.map(({ miner }) => `sender-refused ${miner}`);
			const recorded = release.read('home');
			const incidents = Object.values<{ code: string }>(recorded.incidents ?? recorded.rescue?.incidents ?? {}).map(
				({ code }) => code,
			);
			// A backup has no proofs. If its deadline is inside the safety margin, the node is late until it has proven again.
			const late = source === 'backup' ? ['infeasible'] : [];
			const doubts = stored.doubt ? ['miner-software-down', stored.doubt.skip.code] : [];
			const raised = async () =>
				(await onHome('status')).alarms
					.filter(({ code }) => ![...NEW_CHAIN_ALARMS, ...incidents, ...late, ...doubts].includes(code))
					.map(({ code, subject }) => `${code} ${subject}`)
					.filter((alarm) => !unfunded.includes(alarm));
			await eventually('the losses are raised', async () => (await raised()).length >= losses.length);
			assert.deepEqual(new Set(await raised()), new Set(losses));
		});

		await t.test('proves its sectors again', async () => {
			assert.equal((await onHome('compute', ...firstDeadline(release))).state, 'done');
		});

		await t.test('signs a roster change with its last operator key', async () => {
			const spare = 'operators' in stored ? ['--operator-key', join(folder, 'spare.key')] : [];
			const change = () => onHome('roster set', 'all-in-one', '--slots', '2', ...spare);
			// Another member may have a newer roster than the backup. None will return, so we do what the error advises.
			if (source === 'backup' && stored.roster.peers.length > 1) {
				await assert.rejects(change(), /home-restored/);
				await rm(join(node.home.paths.root, 'restored'));
			}
			await change();
			assert.equal((await node.status()).rosterVersion, stored.roster.version + 1);
		});

		await keeps('rescue', "rescue, its wallet and the other member's machine", async () => {
			const { wallet, verdict, otherMachine } = stored.rescue;
			assert.partialDeepStrictEqual((await node.control.get('/borrow')).wallets, [wallet]);
			await eventually('the verdict advises the rescue', async () =>
				includes((await node.status()).verdicts, [verdict]),
			);
			// The error lists the machines that the mesh knows. It names another member's loopback address by its host.
			const asked = onHome('maintenance', '--software', 'unknown', '--minutes', '5');
			await assert.rejects(asked, new RegExp(`It knows .*:${otherMachine.split(':')[1]}`));
		});

		await keeps('invitation', 'open invitation, which admits a new member', async () => {
			const { name, roles } = stored.invitation;
			const command = ownCommand(
				...['start', '--json', '--home', join(folder, name), '--invite', join(folder, `${name}.invite`)],
				...['--bootstrap', String(node.addresses[0]), '--listen', '/ip4/127.0.0.1/tcp/0'],
			);
			const guest = await cluster.processes.start(name, command, { ...process.env, ...NOTHING_TO_DISCOVER });
			const { id } = JSON.parse(await guest.firstLine);
			assert.partialDeepStrictEqual((await onHome('roster show')).peers, [{ id, name, roles }]);
		});

		// These come last, because the alarm about a missing file waits for some epochs.
		for (const [fact, incident] of Object.entries(stored.incidents ?? stored.rescue?.incidents ?? {})) {
			// The node raises this alarm at a new head.
			if (incident.code === 'recovery-undeclared') await cluster.chain.call('Devnet.Mine', [1, 0]);
			await t.test(`remembers ${fact}`, () =>
				eventually(JSON.stringify(incident), async () =>
					(await node.status()).meshAlarms.some((open) => includes(open, incident)),
				),
			);
		}

		await keeps('doubt', "lotus-miner's workers and skips, and its config for blocks", async () => {
			const { savedWorker, sharedWorker, skip, winningOnly } = stored.doubt;
			const { settings } = await onHome('config show', '--config', join(folder, winningOnly.file));
			for (const setting of winningOnly.settings) assert.partialDeepStrictEqual(settings, [setting]);
			// A backup has only the worker that `init` saved, and does not say that it has ever answered.
			if (source === 'backup') {
				return eventually('the saved worker is reported', async () =>
					JSON.stringify(await onHome('status')).includes(savedWorker),
				);
			}
			await eventually('the skip and both dead workers are reported', async () => {
				const { meshAlarms } = await node.status();
				const down = JSON.stringify(meshAlarms.filter(({ code }) => code === 'miner-software-down'));
				return includes(meshAlarms, [skip]) && down.includes(savedWorker) && down.includes(sharedWorker);
			});
			// The other miner's skip was forgotten before, and must not return.
			assert.deepEqual((await onHome('sectors forget')).trustedMiners, skip.miners);
		});

		await keeps('afterLoan', 'borrowed token, and returns it with the key', async () => {
			const { root, config } = node.home.paths;
			// In some homes the miner software is down, so these changes would cost sectors.
			for (const { miner, ownSender } of stored.modes.filter(({ borrowed }) => borrowed)) {
				// A backup lacks the release of the other member, so it refuses this change until that member returns.
				if (ownSender && source === 'home')
					assert.equal((await onHome('mode', miner, 'watch', '--force')).sender, ownSender);
				await onHome('roster miner remove', miner, '--force');
			}
			await eventually('the loan ends', async () => !existsSync(join(root, 'loan.json')));
			assert.equal(existsSync(join(root, stored.savedToken)), false);
			assert.ok(
				(await readFile(config, 'utf8')).includes(`token_file = "${stored.writeToken ?? '../devnet/token-write'}"`),
			);
			assert.deepEqual((await loadConfig(config)).submitter.wallets, [join(root, 'keys')]);
		});

		await keeps('returnedConfig', 'config from after an earlier loan', async () => {
			assert.deepEqual((await loadConfig(join(folder, stored.returnedConfig))).submitter.wallets, []);
		});
	});
}

test('the stored prover of release 0.8', async (t) => {
	const { stored, folder, cluster } = await unpackHome(t, RELEASE_0_8);
	const { id, cards, device } = stored.proverNode;
	const prover = cluster.add('prover', await openHome(join(folder, stored.proverNode.folder, 'home')));
	const { paths } = prover.home;

	await t.test('keeps its slot on its card when the driver renumbers the cards', async () => {
		const swapped = cards.toReversed().map((uuid, index) => ({ index, uuid }));
		const reader = { read: async () => ({ state: 'answered', cards: swapped }) };
		const numbers = new CardNumbers(
			{ prover: { slots: [{ device }] } },
			reader,
			join(paths.root, CARDS_FILE),
			silentLog,
		);
		assert.equal(await numbers.idOf(device), cards[device]);
	});

	await t.test('keeps its identity and its count of crashes', async () => {
		await writeFile(paths.config, (await readFile(paths.config, 'utf8')).replace(/^slots = .*/m, 'slots = 1'));
		await cluster.startNodes([prover.name], []);
		assert.equal((await prover.status()).id, id);
		await eventually('the crashes are reported', async () =>
			(await prover.status()).meshAlarms.some(({ detail }) => /restarted 3 times in a row/.test(detail)),
		);
	});
});

test(
	'the stored prover of release 0.9, whose last proof failed, serves lotus-miner only after a valid one',
	LONG,
	async (t) => {
		const { stored, folder, cluster } = await unpackHome(t, RELEASE_0_9);
		const { id, tokenFile } = stored.attachedNode;
		const prover = cluster.add('prover', await openHome(join(folder, stored.attachedNode.folder, 'home')));
		const { root, config } = prover.home.paths;
		const lotusMiner = await fakeLotusMiner();
		t.after(() => lotusMiner.close());
		lotusMiner.methods.ActorAddress = () => 'f01000';
		lotusMiner.token = (await readFile(join(root, tokenFile), 'utf8')).trim();
		const held = join(folder, 'held');
		const worker = JSON.stringify([process.execPath, HELD_PROVER, held, cluster.native]);
		const edited = (await readFile(config, 'utf8'))
			.replace('23504', '0')
			.replace('23505', new URL(lotusMiner.target.href).port)
			.replace(/^\[native\]$/m, `$&\nworker = ${worker}`);
		await writeFile(config, edited);
		await writeFile(held, '');

		await cluster.startNodes([prover.name], []);
		assert.equal((await prover.status()).id, id);
		await eventually('the adapter waits for a valid proof', async () =>
			(await prover.status()).alarms.some(({ facts }) =>
				/no slot can deliver a verified WindowPoSt/.test(facts.reason),
			),
		);
		assert.equal(lotusMiner.worker('window'), undefined);

		await rm(held);
		await eventually('the worker registers', async () => lotusMiner.worker('window') !== undefined);
	},
);

test('the homes of release 0.10 that join by address accept their first command again', async (t) => {
	const { stored, folder, cluster, node, start } = await unpackHome(t, RELEASE_0_10);
	const { flags, joined, waiting } = stored.byAddress;
	await start();
	/** Returns the first line that the member prints, once the first node sees it under its stored identity. */
	const startAgain = async ({ folder: name, id }) => {
		const command = ownCommand(
			...['start', '--json', '--home', join(folder, name)],
			...['--bootstrap', String(node.addresses[0]), '--name', name, ...flags],
		);
		const member = await cluster.processes.start(name, command, { ...process.env, ...NOTHING_TO_DISCOVER });
		const printed = JSON.parse(await member.firstLine);
		assert.equal(printed.id, id);
		await eventually(`${name} is up`, async () =>
			includes((await node.control.get('/nodes')).nodes, [{ id, state: 'up' }]),
		);
		return printed;
	};

	await t.test('the member follows its edited config, and not the repeated flag', async () => {
		const { root, config } = (await openHome(join(folder, joined.folder))).paths;
		// The recorded ports may be in use.
		const port = await freePort();
		await writeFile(config, (await readFile(config, 'utf8')).replace('23504', String(port)));
		for (const file of ['addresses.txt', 'known-addresses.txt']) await rm(join(root, file));
		const { addresses } = await startAgain(joined);
		assert.deepEqual(addresses, [`/ip4/127.0.0.1/tcp/${port}/p2p/${joined.id}`]);
	});

	await t.test('the machine that was admitted while it was stopped joins', async () => {
		assertReleasedJson('start --bootstrap', await startAgain(waiting));
	});
});

function includes(actual: unknown, expected: unknown): boolean {
	try {
		assert.partialDeepStrictEqual(actual, expected);
		return true;
	} catch {
		return false;
	}
}
