import assert from 'node:assert/strict';
import { test } from 'node:test';
import { summaryText } from '../../../../src/cli/demo/summary.ts';
import { renderClaims as renderClaimsWith, waitNotes } from '../../../../src/cli/render/claims.ts';
import { renderCompute } from '../../../../src/cli/render/compute.ts';
import { renderNodes } from '../../../../src/cli/render/nodes.ts';
import { renderStatus as renderStatusWith } from '../../../../src/cli/render/status.ts';
import { renderTable } from '../../../../src/cli/render/table.ts';
import type { ItemView, View } from '../../../../src/core/api.ts';
import { deadlineIndex, epoch, partitionIndex } from '../../../../src/domain/ids.ts';
import type { NodeFacts } from '../../../../src/node/operations/control/api.ts';
import { claimsReport, statusReport } from '../../../../src/node/operations/control/views.ts';
import { PHASES } from '../../../../src/node/operations/dashboard/page/partitions.ts';
import { duration } from '../../../../src/text/format.ts';
import { phaseText } from '../../../../src/text/phases.ts';
import { holder, item, result, computeRun as run, self, submission, view } from '../../../support/views.ts';

const renderClaims = (report, width) => renderClaimsWith(report, width, []);
const EMPTY_LISTS = { verdicts: [], meshAlarms: [], miners: [], modes: [], fullNodes: [], adapters: [] };
const renderStatus = (report, wallMs) => renderStatusWith({ ...EMPTY_LISTS, ...report }, wallMs);
const lines = (text: string): string[] => text.split('\n');

test('the claims table shows holder, progress, time left and wait reason', () => {
	const partition = (index: number, change: Parameters<typeof item>[0] = {}) =>
		item({ partition: partitionIndex(index), ...change });
	const report = claimsReport(
		view([
			partition(0, { why: 'no-free-slot' }),
			partition(1, { why: 'own', gathered: 1200, holders: [holder({ node: self, name: 'prover-1' })] }),
			partition(2, {
				why: 'leased',
				holders: [holder({ phase: 'prove', permille: 625, term: 2 }), holder({ backup: true })],
			}),
			partition(3, { why: 'result-known', result, epochsLeft: 2, sectors: 1 }),
			partition(4, { why: 'already-posted', result, submission: submission('included') }),
			partition(5, { why: 'past-close', epochsLeft: 0, close: epoch(120) }),
			item({ kind: 'dry', deadline: deadlineIndex(31), epochsLeft: 200, why: 'too-late' }),
		]),
		'prover-1',
	);
	assert.deepEqual(lines(renderClaims(report)), [
		'prover-1 on testing, epoch 120, 1 of 1 other member connected',
		'',
		'ID        Miner       Deadline  Partition  Sectors  Prover       Phase      Progress  Closes in  Reason',
		'abababab  f01000             7          0     2349  -            waiting           -     20m00s  no free slot',
		'abababab  f01000             7          1     2349  prover-1     reading   1200/2349     20m00s  in progress',
		'abababab  f01000             7          2     2349  prover-2 +1  proving         62%     20m00s  another prover has it',
		'abababab  f01000             7          3        1  prover-2     proven         100%      1m00s  -',
		'abababab  f01000             7          4     2349  prover-2     included       100%     20m00s  -',
		'abababab  f01000             7          5     2349  -            closed            -     closed  deadline is closed',
		'abababab  f01000 dry        31          0     2349  -            waiting           -      1h40m  no time left for a proof',
		'',
		'Waiting (no time left for a proof). Add a faster prover. `poster-node plan` shows what fits.',
	]);
});

const waits = (reason: string): ItemView['submission'] =>
	({ ...submission('waiting'), reason }) as ItemView['submission'];

test('an unsent proof shows its reason, and a late one shows as missed', () => {
	const proven = { why: 'result-known', result } as const;
	const dead = { ...submission('dead'), reason: 'exit-16' } as ItemView['submission'];
	const rows = [
		item({ ...proven, submission: waits('better-ranked') }),
		item({ ...proven, submission: waits('no-submitter-role'), epochsLeft: 0 }),
		item({ ...proven, submission: waits('closed'), epochsLeft: -1, missed: true }),
		item({ ...proven, submission: dead, epochsLeft: -1, missed: true }),
		item({ ...proven, submission: submission('included'), epochsLeft: -1, missed: true }),
	];
	const table = lines(renderClaims(claimsReport(view(rows), 'n'))).slice(3);
	assert.deepEqual(
		table.map((line) => line.split(/ {2,}/).slice(6)),
		[
			['proven', '100%', '20m00s', 'not sent: another submitter goes first'],
			['proven', '100%', 'closed', 'not sent: not a submitter'],
			['missed', '100%', 'closed', 'not sent: the deadline is closed'],
			['missed', '100%', 'closed', 'not sent: exit-16'],
			['included', '100%', 'closed', '-'],
		],
	);
});

test('the time left is red when it is short and no message has been sent', (t) => {
	t.mock.property(process, 'env', { ...process.env, FORCE_COLOR: '1' });
	const isRed = (change: Partial<ItemView>): boolean => {
		const report = claimsReport(view([item({ epochsLeft: 4, ...change })]), 'n');
		return renderClaims(report).replaceAll(' ', '').includes('\u001b[31m2m00s');
	};
	assert.equal(isRed({}), true);
	assert.equal(isRed({ epochsLeft: 40 }), false);
	assert.equal(isRed({ result, submission: waits('better-ranked') }), true);
	assert.equal(isRed({ result, submission: submission('pending') }), false);
	assert.equal(isRed({ result, kind: 'dry' }), false, 'nothing is sent of a dry run');
});

const facts: NodeFacts = {
	version: '0.1.0',
	pid: 1,
	name: 'prover-1',
	roles: ['prover'],
	addresses: [],
	startedWallMs: 0,
	unnamedMiners: [],
	inactiveRoles: [],
	chain: 'none',
	loopDelayP99Ms: 1,
	proofTimes: [],
	sectors: null,
	storeStalledMs: 0,
};

const statusOf = (change: Partial<NodeFacts>) => renderStatus(statusReport(view([]), { ...facts, ...change }, 1), 0);

test('status names the miners that the config has and the roster lacks', () => {
	const minerLines = (unnamedMiners) => lines(statusOf({ unnamedMiners })).filter((line) => /^Miners/.test(line));
	assert.deepEqual(minerLines([]), []);
	assert.deepEqual(minerLines(['f01001', 'f09999']), [
		'Miners     f01001, f09999 NOT IN THE ROSTER: listed in submitter.miners but ignored',
	]);
});

test('status shows the sector count and warns when it is zero', () => {
	const told = (sectors) => lines(statusOf({ sectors })).find((line) => /^Sectors/.test(line));
	assert.equal(told(null), undefined);
	assert.equal(told(12), 'Sectors    12 served by this node');
	assert.match(told(0) ?? '', /NONE FOUND.*\[storage\]/);
});

test('status says which slots are out of service, why, and what to do', () => {
	const slotLines = (change: Partial<View>): string[] => {
		const all = lines(renderStatus(statusReport(view([], change), facts, 1), 0));
		const at = all.findIndex((line) => line.startsWith('Slots'));
		return all.slice(at);
	};
	assert.deepEqual(slotLines({}), ['Slots      0 of 1 busy']);
	const slotsOut = [
		{ slot: 'cpu-0', reason: 'unknown option', advice: 'Build it again.' },
		{ slot: 'cpu-1', reason: 'gone' },
	];
	assert.deepEqual(slotLines({ slots: [], slotsOut }), [
		'Slots      0 of 0 busy, 2 OUT OF SERVICE',
		'           cpu-0: unknown option. Build it again.',
		'           cpu-1: gone',
	]);
});

test('only a ready node reports that nothing is due', () => {
	const peers = view([]).peers.map((peer) => ({ ...peer, roles: ['chain'] as const }));
	const cases: readonly (readonly [Partial<View>, string | null])[] = [
		[{ peers }, null],
		[{ synced: false }, 'syncing'],
		[{ peers, epoch: epoch(-1) }, 'waiting for the current epoch'],
		[{ peers: peers.filter(({ node }) => node !== self) }, 'not in the roster'],
	];
	for (const [change, why] of cases) {
		const [, , table] = lines(renderClaims(claimsReport(view([], change), 'n')));
		const nothing = 'Nothing is due. No chain node has reported a later deadline with sectors to prove.';
		assert.equal(
			table,
			why === null ? nothing : `This node cannot say what is due: ${why}. If this lasts, run \`poster-node doctor\`.`,
		);
		const status = lines(renderStatus(statusReport(view([], change), facts, 1), 0));
		assert.ok(status.includes(`State      ${why ?? 'in sync'}`), status.join('\n'));
	}
});

test('the dashboard and the commands have the same word for each phase', () => {
	for (const [phase, [label]] of Object.entries(PHASES)) assert.equal(label, phaseText(phase));
});

test('a narrow terminal continues each row on the next line, and hides nothing', () => {
	const report = claimsReport(view([item({ why: 'mass-loss' })]), 'n');
	assert.deepEqual(lines(renderClaims(report, 80)).slice(2), [
		'ID        Miner   Deadline  Partition  Sectors  Prover  Phase    Progress',
		'    Closes in  Reason',
		'abababab  f01000         7          0     2349  -       waiting         -',
		'       20m00s  waiting: many peers vanished at once',
	]);
	const words = (width?: number) => renderClaims(report, width).split(/\s+/);
	for (let width = 0; width < 130; width++) assert.deepEqual(words(width), words(), `${width} columns`);
});

test('compute does not say that a partition waits while its proof is on the way', () => {
	const [row] = claimsReport(view([item({ kind: 'dry', why: 'no-prover-role' })]), 'n').claims;
	const notes = (reason) => waitNotes([{ ...row, meshWait: { role: 'prover', node: 'gpu-1', reason } }], 'Wait.');
	assert.deepEqual(notes('no-free-slot'), ['Waiting (gpu-1: no free slot). Wait.']);
	assert.deepEqual(['own', 'leased', 'result-unverified', 'result-known'].flatMap(notes), []);
});

test('columns are as wide as their widest cell, titles included', () => {
	const columns = [
		{ title: 'A', align: 'left' as const, cell: (row: string) => row },
		{ title: 'Long', align: 'right' as const, cell: (row: string) => row },
		{ title: 'Z', align: 'left' as const, cell: () => 'z' },
	];
	assert.deepEqual(lines(renderTable(columns, ['x', 'yyyyyy'])), [
		'A         Long  Z',
		'x            x  z',
		'yyyyyy  yyyyyy  z',
	]);
	assert.equal(renderTable(columns, []), 'A  Long  Z');
});

test('durations use at most two units', () => {
	const spans: readonly (readonly [number, string])[] = [
		[0, '0ms'],
		[999, '999ms'],
		[1000, '1.0s'],
		[9999, '9.9s'],
		[10_000, '10s'],
		[59_999, '59s'],
		[60_000, '1m00s'],
		[3_599_999, '59m59s'],
		[3_600_000, '1h00m'],
		[90_000_000, '25h00m'],
		[-61_000, '-1m01s'],
	];
	for (const [ms, text] of spans) assert.equal(duration(ms), text);
});

test('a run shows the time of each step per partition, and that nothing was sent', () => {
	assert.deepEqual(lines(renderCompute(run)), [
		'Deadline 7 of f01000: 1 of 2 partitions proven, 1 sector skipped, 4.2s (done)',
		'',
		'Partition  Sectors  Skipped  Prover    Phase   Find  Read  Transfer  Check  Prove  Verify',
		'        0        2        0  prover-2  proven   3ms  12ms       9ms   20ms   1.2s    17ms',
		'        1        2        1  -         missed   3ms     -         -      -      -       -',
		'',
		'Dry run: nothing was sent.',
	]);
	assert.equal(renderCompute({ ...run, state: 'empty', partitions: [] }), 'Deadline 7 of f01000 has nothing to prove.');
});

test('status lists a role that the roster does not grant apart from the effective roles', () => {
	const modes = [{ miner: 'f01000', mode: 'active', sender: 'f3a', known: true }];
	const text = statusOf({ inactiveRoles: ['submitter'], modes });
	assert.match(text, /^Roles +prover \(.*NOT GRANTED BY THE ROSTER: submitter\)$/m);
});

test('200 members fit on a screen, and the one that is down comes first', () => {
	const nodes = Array.from({ length: 200 }, (_, index) => ({
		name: `node-${index}`,
		site: `site-${index % 2}`,
		state: index === 150 ? 'down' : 'up',
		version: '0.7.0',
		roles: [index < 20 ? 'prover' : 'storage'],
		slots: Number(index < 20),
		slotsInUse: 0,
		silentMs: 480_000,
		cpu: { cores: 8 },
		proofTimes: [],
	}));
	const shown = lines(renderNodes({ nodes }));
	assert.ok(shown.length <= 24, shown.join('\n'));
	assert.match(
		shown.find((line) => line.includes('node-')),
		/down .* node-150$/,
	);
	const all = renderNodes({ nodes }, { all: true });
	assert.ok(nodes.every(({ name }) => all.includes(`${name} `)));
});

test('members that are dialled on demand do not look missing', () => {
	const healthy = view([]);
	const peers = healthy.peers.map((peer) => ({ ...peer, connected: false }));
	assert.match(renderClaims(claimsReport({ ...healthy, peers }, 'prover-1')), /1 of 1 other member up/);
});

test('a table aligns and breaks text by its width on a terminal', () => {
	const columns = (['left', 'right', 'left'] as const).map((align) => ({ title: 'T', align, cell: String }));
	const [, , ...lines] = renderTable(columns, ['北京机房', 'Malmo\u0308'], 26).split('\n');
	assert.deepEqual(lines, ['北京机房  北京机房', '    北京机房', 'Malmo\u0308        Malmo\u0308', '    Malmo\u0308']);
});

test('status reports no fault for a submitter that waits for the first sender', () => {
	const report = statusReport(view([]), { ...facts, inactiveRoles: ['submitter'] }, 1);
	const text = (sender) => renderStatus({ ...report, modes: [{ miner: 'f01000', mode: 'watch', sender }] }, 0);
	assert.match(text(null), /^Roles +prover \(submitter once .* has set a sender\)$/m);
	assert.match(text('f1sender'), /NOT GRANTED/);
});

test("the demo's summary counts one thing in the singular, and says how each holder was found", () => {
	const summary = { ok: true, disputes: {}, stageMs: {}, victims: [], takeoverMs: [], takeovers: 1, faults: 1 };
	const holders = Object.entries({ b: 'dht', c: 'gossip', a: 'dht' }).map(([name, found]) => ({ name, found }));
	const text = summaryText({ ...summary, holders });
	assert.match(text, / 1 faulty sector\n.* 1 partition\n/s);
	assert.match(text, /Holders +a(,| and) b \(found in the DHT\); c \(found by gossip\)\n/);
});
