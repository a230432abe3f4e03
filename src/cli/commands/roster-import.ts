/** `roster miner import` adds the new miners of other systems' files or of a list, in one roster change. */

import { minerAddress } from '../../codec/chain/address.ts';
import { expected } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { minerIds, type Roster, withoutSender } from '../../domain/roster.ts';
import { loadConfig } from '../../node/entry/config.ts';
import { checkImport, readImport } from '../../node/entry/miners.ts';
import { inOneVersion, withMiner } from '../../node/entry/roster.ts';
import { countOf } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { safeText } from '../../text/safe-text.ts';
import { becomeOwner } from '../privileges/index.ts';
import { usageError } from '../process/exit.ts';
import type { SigningOptions } from '../roster/operator.ts';
import { type Edit, editRoster, readMesh } from '../roster/roster-edit.ts';
import { printResult } from '../terminal/output.ts';
import { setFirstMode } from './mode.ts';

interface ImportOptions extends SigningOptions {
	readonly from?: readonly string[];
	readonly miner?: readonly ActorId[];
	readonly mode?: 'watch' | 'shadow';
	readonly dryRun?: boolean;
}

export async function rosterMinerImport(options: ImportOptions, paths: readonly string[]): Promise<void> {
	const findings = await readImport([...paths, ...(options.from ?? [])], process.env);
	await becomeOwner();
	const { home, newest } = await readMesh(options.home);
	const found = [...new Set([...(findings.get('miners') ?? []), ...(options.miner ?? [])])].sort((a, b) => a - b);
	if (found.length === 0) {
		throw usageError(
			['import found no miner', ...findings.notes].join('\n  '),
			'Name a config, a repo, a storage path or a list of miners. Commented-out lines do not count.',
		);
	}
	const present = found.filter((miner) => minerIds(newest.roster).includes(miner));
	const added = found.filter((miner) => !present.includes(miner));
	const evolve = (roster: Roster): Roster => inOneVersion(roster, added.map(withoutSender), withMiner);
	// A list that the roster refuses also fails a dry run, and costs the full node no calls.
	evolve(newest.roster);
	const config = await loadConfig(home.paths.config).catch(expected);
	const notes = await checkImport(findings, added, {
		roster: newest.roster,
		config: config instanceof Error ? undefined : config,
		env: process.env,
	});
	// Watch mode needs a chain node.
	const hasChainNode = newest.roster.peers.some(({ roles }) => roles.includes('chain'));
	const { mode = hasChainNode ? 'watch' : 'shadow' } = options;
	const addresses = added.map(minerAddress);
	const what = `${countOf(added.length, 'miner')} in ${mode} mode, without a sender: ${addresses.join(', ')}`;
	const edit: Edit = {
		what: `added ${what}`,
		evolve,
		prepare: (_next, context) => setFirstMode(options, context, added, mode),
	};
	const edited = added.length === 0 || options.dryRun ? undefined : await editRoster(options, edit);
	const json = {
		...(edited?.json ?? { version: newest.roster.version, hash: newest.hash, spread: false }),
		changed: edited !== undefined,
		added: addresses,
		present: present.map(minerAddress),
		mode,
		notes,
	};
	const whyUnchanged = added.length === 0 ? 'No miner is new.' : `The import would add ${what}.`;
	const lines = [edited?.text ?? `Nothing was changed. ${whyUnchanged}`];
	if (present.length > 0) lines.push(`Already in the roster: ${minersText(json.present)}.`);
	for (const note of notes) lines.push(`Note: ${safeText(note)}`);
	printResult(options.json, json, () => lines.join('\n'));
}
