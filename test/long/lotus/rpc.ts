/** A JSON-RPC client for Lotus. It shares no code with poster-node's, whose reading of the chain is under test. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Calls a method with the admin token in the program's repo. */
export async function callLotus(url: string, repo: string, method: string, params: readonly unknown[]) {
	const token = await readFile(join(repo, 'token'), 'utf8');
	const response = await fetch(url, {
		method: 'POST',
		headers: { 'content-type': 'application/json', authorization: `Bearer ${token.trim()}` },
		body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: `Filecoin.${method}`, params }),
	});
	const { result, error } = await response.json();
	if (error !== undefined) throw new Error(`${method}: ${error.message}`);
	return result;
}

/** The members of a bitfield. Lotus writes it as the lengths of alternating runs, starting with zeros. */
export function membersOf(runs: readonly number[]): number[] {
	const members: number[] = [];
	let next = 0;
	for (const [index, length] of runs.entries()) {
		if (index % 2 === 1) members.push(...Array.from({ length }, (_, offset) => next + offset));
		next += length;
	}
	return members;
}
