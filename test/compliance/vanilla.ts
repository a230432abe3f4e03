/** The contract of `VanillaSource` and `VanillaChecker`. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import type { VanillaRequest } from '../../src/codec/mesh/vanilla.ts';
import { hex32, type SectorNumber, sectorNumber } from '../../src/domain/ids.ts';
import { proofShape } from '../../src/domain/proofs/proof.ts';
import type { SpoolSession, VanillaChecker, VanillaResult, VanillaSource } from '../../src/ports/vanilla.ts';

export interface VanillaSubject {
	readonly source: VanillaSource;
	readonly checker: VanillaChecker;
	/** Sectors that the source holds; at least two, at most one partition. */
	readonly request: VanillaRequest;
	/** Path for a spool, in an empty folder. */
	readonly path: string;
}

const never = new AbortController().signal;

async function collect(generated: AsyncIterable<VanillaResult>): Promise<VanillaResult[]> {
	return (await Array.fromAsync(generated)).sort((a, b) => a.sector - b.sector);
}

/** The vanilla proofs of all sectors of the request, in order. */
async function proofs(
	source: VanillaSource,
	request: VanillaRequest,
): Promise<{ sector: SectorNumber; proof: Uint8Array }[]> {
	return (await collect(source.generate(request, never))).map((generated) => {
		assert.ok('proof' in generated, `sector ${generated.sector} was not generated`);
		return generated;
	});
}

export function vanillaCompliance(name: string, open: () => Promise<VanillaSubject>): void {
	const rule = (what: string, check: (subject: VanillaSubject) => Promise<void>): void => {
		test(`${name}: ${what}`, async (t) => {
			const subject = await open();
			t.after(() => subject.source.close());
			t.after(() => subject.checker.close());
			await check(subject);
		});
	};

	rule('each sector gets one proof, and every proof passes the check', async (subject) => {
		const { source, checker, request, path } = subject;
		const generated = await proofs(source, request);
		assert.deepEqual(
			generated.map(({ sector }) => sector),
			request.sectors.map(({ number }) => number),
		);
		const session = await checker.begin(request, path);
		assert.deepEqual(session.resumed, []);
		const verdicts = await Promise.all(generated.map(({ sector, proof }) => session.check(sector, proof)));
		assert.deepEqual(
			verdicts,
			generated.map(() => ({ ok: true })),
		);
		await session.finish();
		assert.equal(session.spool.path, path);
		assert.equal((await stat(path)).size, generated.length * proofShape(request.proofType).vanillaBytes);
		for (const [slot, { number }] of request.sectors.entries()) assert.equal(session.spool.slotOf(number), slot);
		assert.equal(session.spool.slotOf(sectorNumber(123_456)), -1);
		await session.drop();
	});

	rule('a missing or mismatched sector fails alone, with its reason', async (subject) => {
		const { source, request } = subject;
		const [first, second] = request.sectors;
		assert.ok(first !== undefined && second !== undefined);
		const absent = { ...second, number: sectorNumber(second.number + 100_000) };
		const generated = await collect(source.generate({ ...request, sectors: [first, absent] }, never));
		assert.ok('proof' in (generated[0] as VanillaResult));
		assert.equal((generated[1] as { failure?: string }).failure, 'missing');
		const foreign = { ...first, commR: second.commR };
		const [mismatch] = await collect(source.generate({ ...request, sectors: [foreign] }, never));
		assert.equal((mismatch as { failure?: string }).failure, 'mismatch');
	});

	rule('a consumer that stops or aborts ends only its own job', async ({ source, request }) => {
		for await (const generated of source.generate(request, never)) {
			assert.ok(generated.sector >= 0);
			break;
		}
		const reason = new Error('enough');
		await assert.rejects(collect(source.generate(request, AbortSignal.abort(reason))), reason);
		assert.equal((await proofs(source, request)).length, request.sectors.length);
	});

	rule('holdings list the stored sectors of the miner only', async ({ source, request }) => {
		const { pages, problems } = await source.holdings(request.miner);
		for (const { number } of request.sectors) assert.ok(pages.values().some((page) => page.has(number)));
		assert.deepEqual(problems, []);
		assert.equal((await source.holdings((request.miner + 1) as typeof request.miner)).pages.size, 0);
	});

	rule('only a valid proof of the requested sector enters the spool', async (subject) => {
		const { source, checker, request, path } = subject;
		const [one, two] = await proofs(source, request);
		assert.ok(one !== undefined && two !== undefined);
		const session = await checker.begin(request, path);
		const bad: Record<string, [SectorNumber, Uint8Array]> = {
			'another sector': [one.sector, two.proof],
			truncated: [one.sector, one.proof.subarray(0, one.proof.length - 1)],
			lengthened: [one.sector, Buffer.concat([one.proof, Buffer.alloc(1)])],
			empty: [one.sector, new Uint8Array(0)],
			'not asked': [sectorNumber(one.sector + 100_000), one.proof],
		};
		for (const at of [0, 8, 50, 60, 100, 1000, one.proof.length >> 1, one.proof.length - 40, one.proof.length - 1]) {
			const flipped = new Uint8Array(one.proof);
			flipped[at] = (flipped[at] ?? 0) ^ 1;
			bad[`bit flipped in byte ${at}`] = [one.sector, flipped];
		}
		const other = await proofs(source, { ...request, randomness: hex32(`00${request.randomness.slice(2)}`) });
		bad['other randomness'] = [one.sector, (other[0] as { proof: Uint8Array }).proof];
		for (const [what, [sector, proof]] of Object.entries(bad)) {
			const verdict = await session.check(sector, proof);
			assert.equal(verdict.ok, false, what);
			assert.ok(!verdict.ok && verdict.code !== 'duplicate', what);
		}
		assert.deepEqual(await session.check(one.sector, one.proof), { ok: true });
		const again = await session.check(one.sector, one.proof);
		assert.equal(!again.ok && again.code, 'duplicate');
		await session.drop();
		assert.equal(existsSync(path), false);
	});

	rule('a kept spool is resumed with its valid proofs', async (subject) => {
		const { source, checker, request, path } = subject;
		const [one, two] = await proofs(source, request);
		assert.ok(one !== undefined && two !== undefined);
		const before: SpoolSession = await checker.begin(request, path);
		await before.check(one.sector, one.proof);
		await before.finish();
		const after = await checker.begin(request, path);
		assert.deepEqual(after.resumed, [one.sector]);
		assert.deepEqual(await after.check(two.sector, two.proof), { ok: true });
		await after.finish();
		await after.drop();
		await after.drop();
		assert.equal(existsSync(path), false);
	});

	rule('an unwritable spool is a local error, not an invalid proof', async (subject) => {
		const { checker, request, path } = subject;
		// A missing folder would be created, but a file in its place cannot be written into.
		await writeFile(`${path}.file`, '');
		await assert.rejects(checker.begin(request, `${path}.file/spool`), { code: 'spool-io' });
	});

	rule('a spool has one session at a time', async ({ checker, request, path }) => {
		const session = await checker.begin(request, path);
		await assert.rejects(checker.begin(request, path), { code: 'spool-io' });
		await session.finish();
		await (await checker.begin(request, path)).drop();
	});

	rule('an invalid request is rejected', async ({ checker, request, path }) => {
		const sectors = [...request.sectors].reverse();
		await assert.rejects(checker.begin({ ...request, sectors }, path), { code: 'check-refused' });
	});

	rule('a closed source or checker is unavailable', async ({ source, checker, request, path }) => {
		await source.close();
		await checker.close();
		await assert.rejects(collect(source.generate(request, never)), { code: 'vanilla-unavailable' });
		await assert.rejects(source.holdings(request.miner), { code: 'vanilla-unavailable' });
		await assert.rejects(checker.begin(request, path), { code: 'check-unavailable' });
	});
}
