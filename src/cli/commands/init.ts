/**
 * `init` creates the home of a mesh's first node, or of an invited node.
 *
 * For a first node, it surveys the machine, drafts a config from the findings (node/setup/discovery/), creates the keys
 * and signs the first roster. With --join, join.ts does the work.
 */

import { randomBytes } from 'node:crypto';
import { minerAddress } from '../../codec/chain/address.ts';
import { MESH_KEY_BYTES } from '../../codec/mesh/mesh-key.ts';
import type { ProgramKind } from '../../domain/program-kinds.ts';
import {
	hasSender,
	minerIds,
	ROLES,
	type Role,
	type Roster,
	type RosterMiner,
	withoutSender,
} from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import {
	type Config,
	checkNetwork,
	configuredRoles,
	isTable,
	missingParameters,
	verifies,
} from '../../node/entry/config.ts';
import { createHome, homeFlag, homePaths, requireNewHome, SERVICE_HOME } from '../../node/entry/home.ts';
import { PROGRAMS } from '../../node/entry/programs.ts';
import { saveRoster, signRoster, startInWatchMode } from '../../node/entry/roster.ts';
import {
	attachmentFor,
	checkWallets,
	type Draft,
	draftConfig,
	isBesideMiner,
	MAX_SLOTS,
	missingLayers,
	type Survey,
	surveyChain,
	surveyMachine,
	surveyMiner,
	surveySoftware,
} from '../../node/entry/setup.ts';
import { hasOwnConfig, hostName, isManualSetup, type NewHomeOptions, writeConfig } from '../home/new-home.ts';
import { usageError } from '../process/exit.ts';
import { renderChoices, renderSteps } from '../render/choices.ts';
import { printJson, printResult, printText } from '../terminal/output.ts';

export interface InitOptions extends NewHomeOptions {
	readonly site: string;
	readonly json?: boolean;
}

const JOIN_INSTEAD =
	'init creates a new mesh. To join one, skip init and run the `start --bootstrap` line that its first node prints.';

export async function init(options: InitOptions): Promise<void> {
	await requireNewHome(options.home);
	if (options.join === undefined) return createMesh(options);
	const { joinMesh } = await import('./join.ts');
	const { text, ...report } = await joinMesh(options, options.join, new AbortController().signal);
	printResult(options.json, report, () => `${text}\nNext, on this machine: ${startText(report.home)}`);
}

async function createMesh(options: InitOptions): Promise<void> {
	const { root, config: file, operatorKey } = homePaths(options.home);
	const { attach } = options;
	if (attach !== undefined && hasOwnConfig(file)) {
		throw usageError(`--attach writes the config, but ${file} exists`, 'Move that file away, or pass another --home.');
	}
	const discover = !isManualSetup(options);
	const survey = await surveyMachine({ ...options, discover }, process.env, file);
	await surveyMiner(survey);
	await surveyChain(survey);
	await surveySoftware(survey);
	const attachment = attach && (await attachmentFor(attach, survey, root));
	const miners = minersOf(survey);
	await checkWallets(options, options.sender);
	const network = survey.findings.get('network') ?? 'mainnet';
	// No deadline depends on a node that is not attached and has no sender. On the miner's own machine, its prover must
	// therefore give way to the miner software.
	const onlyObserves = attach === undefined && !miners.some(hasSender);
	const isLowPriority = onlyObserves && !('prover' in survey.shared) && isBesideMiner(survey);
	const baseDraft = await draftConfig(survey, {
		file,
		roles: options.roles,
		miners,
		isLowPriority,
		defaults: attachment?.sections ?? {},
	});
	const draft = discover ? withKeyDownload(baseDraft, survey) : baseDraft;
	// A low-priority node does not use the discovered provers, so the summary must not name them as the source of its
	// slots.
	if (isLowPriority && (options.gpus ?? options.slots) === undefined) survey.findings.drop('prover');
	checkNetwork(draft.config, network);
	// Undefined if the operator has put a config into the home. The draft is then not saved.
	const config = hasOwnConfig(file) ? undefined : draft.config;

	const identity = Ed25519Identity.generate();
	const operator = Ed25519Identity.generate();
	const { name = hostName(), site } = options;
	const roles = grantedRoles(options, config);
	const self = { id: identity.id, name, site, weight: 1, slots: MAX_SLOTS, roles, miners: [] };
	const roster: Roster = { network, version: 1, miners: miners.toSorted((a, b) => a.miner - b.miner), peers: [self] };
	// Sign before writing, so that an invalid roster leaves no partial home behind.
	const signed = signRoster(roster, operator);
	const { chosen, notes } = await writeConfig(file, draft, roster, survey);
	const home = await createHome(root, { identity, meshKey: randomBytes(MESH_KEY_BYTES), operator: { key: operator } });
	const startsWatching = attach !== undefined && roles.includes('chain');
	if (startsWatching) await startInWatchMode(home.paths, operator, minerIds(roster));
	await saveRoster(home, signed);

	// The home is complete. The rest tells the operator what was chosen, and what is left to do.
	if (attach !== undefined) {
		chosen.push({ setting: 'attached to', value: attach, source: null });
		if (startsWatching) chosen.push({ setting: 'mode', value: 'watch', source: null });
		notes.push(...blindSpots(attach, roles, draft.config));
	}
	if (config?.prover !== undefined && options.params === undefined && mustFetch(config)) {
		notes.push(
			`Proof parameters are missing in ${config.proofs.params}. Before you download them, look for FIL_PROOFS_PARAMETER_CACHE in the unit of your miner software. To use that directory, set proofs.params in ${file}, as --params does.`,
		);
	}
	if (!discover && config !== undefined) {
		notes.push(
			'With --miner and --sender, init leaves the config to you. To take it from your miner software, delete this new home and repeat the command with --discover.',
		);
	}
	if (survey.findings.get('network') === undefined) {
		notes.push('No full node named the network. If it is not mainnet, run `poster-node roster network NAME`.');
	}
	if (attach === undefined && !miners.every(hasSender)) {
		notes.push(
			'The mesh sends no proofs for a miner without a sender. To create senders, run `poster-node roster miner senders --miner all`.',
		);
	}
	if (options.json) {
		return printJson({
			home: root,
			id: identity.id,
			operator: operator.id,
			name,
			rosterVersion: 1,
			network,
			roles,
			chosen,
			notes,
			...(attachment && { attach, mode: startsWatching ? 'watch' : null, steps: attachment.steps }),
		});
	}
	printText(`Initialized ${root} for ${name} (${identity.id}), the first node of a mesh on ${network}.`);
	printText(renderChoices(chosen, notes));
	printText(`Back up ${operatorKey} and keep it secret. It controls who belongs to the mesh.`);
	printText('A spare key can replace it: poster-node roster operator add spare --out FILE');
	printText(`Next: ${nextStep(options, config)}${startText(root)}`);
	if (attachment !== undefined) printText(renderSteps(attachment.steps));
}

/** A node that does not prove needs only the small verifying keys, so its first start can download them unasked. */
function withKeyDownload(draft: Draft, { flags }: Survey): Draft {
	const { layer, config } = draft;
	const needsOnlyKeys = config.prover === undefined && verifies(config);
	if (flags.confDir !== undefined || !needsOnlyKeys || !mustFetch(config)) return draft;
	const proofs = isTable(layer['proofs']) ? layer['proofs'] : {};
	return {
		...draft,
		layer: { ...layer, proofs: { ...proofs, fetch_on_start: true } },
		config: { ...config, proofs: { ...config.proofs, fetchOnStart: true } },
	};
}

/** What an attached mesh with these roles cannot see or do. */
function blindSpots(attach: ProgramKind, roles: readonly Role[], { storage }: Config): string[] {
	const hasChain = roles.includes('chain');
	const hasStorage = roles.includes('storage');
	const noSectors =
		PROGRAMS[attach].suppliesVanilla === 'never'
			? `The mesh has no sectors yet, and ${PROGRAMS[attach].name} does not supply them. To add them before you change its settings`
			: 'The mesh has no sectors, so it cannot check them. To add them';
	const notes: string[] = [];
	if (!hasChain)
		notes.push(
			'Without a full node, the mesh answers requests but sees no deadline, power or landed proof. To add one, see docs/adapters.md#without-a-full-node.',
		);
	if (!hasStorage) notes.push(`${noSectors}, see docs/adapters.md#sectors.`);
	if (hasChain && hasStorage && storage?.proxy === undefined)
		notes.push('Sectors on other machines count as at risk until a node can read them. See docs/adapters.md#sectors.');
	return notes;
}

/**
 * The first node's roles in the roster. Peers rely on each role that the roster grants, so the node gets only those of
 * --roles or of its new config. If neither names any, the operator writes the config, and the node gets all roles.
 */
function grantedRoles({ roles }: InitOptions, config: Config | undefined): readonly Role[] {
	const wanted = roles ?? (config === undefined ? [] : configuredRoles(config));
	return ROLES.filter((role) => wanted.length === 0 || wanted.includes(role));
}

function startText(home: string): string {
	const asService = `sudo poster-node start --service${homeFlag(home)}`;
	return home === SERVICE_HOME ? asService : `poster-node start${homeFlag(home)}\nOr, as a service: ${asService}`;
}

/** What the operator must do before the start, as a prefix for the start command. Empty if there is nothing. */
function nextStep({ home, roles }: InitOptions, config: Config | undefined): string {
	const { root, config: file } = homePaths(home);
	if (config === undefined || roles?.join() === 'bootstrap') return '';
	if (configuredRoles(config).length === 0) return `configure this machine's roles in ${file}, then run: `;
	return mustFetch(config) && !config.proofs.fetchOnStart ? `poster-node params fetch${homeFlag(root)} && ` : '';
}

function mustFetch(config: Config): boolean {
	return config.proofs.testParameters === undefined && missingParameters(config).length > 0;
}

/** Throws `usage` without a miner, or if the senders do not match the miners. */
export function minersOf(survey: Survey, command = 'init'): RosterMiner[] {
	const { findings } = survey;
	const { sender = [], wallet } = survey.flags;
	const miner = findings.get('miners') ?? [];
	if (miner.length === 0) {
		// A machine without miner software is more often a further member than the first one.
		const join = command === 'init' ? [JOIN_INSTEAD] : [];
		throw usageError(
			[`${command} found no miner`, ...join, ...findings.notes].join('\n  '),
			missingLayers(survey)?.advice ??
				`Pass --miner, set MINER_API_INFO, or pass --from with a config, a storage path or a list. Example: poster-node ${command} --miner f01000`,
		);
	}
	if (miner.length !== sender.length && (sender.length > 0 || wallet !== undefined)) {
		throw usageError(
			`init needs one --sender per miner, but got ${sender.length} for ${miner.map(minerAddress).join(', ')}`,
			'Example: poster-node init --miner f01000 --sender f3… (a control address that only this mesh uses)',
		);
	}
	const repeatedMiner = miner.find((id, i) => miner.indexOf(id) !== i);
	if (repeatedMiner !== undefined)
		throw usageError(`--miner ${minerAddress(repeatedMiner)} is given twice`, 'A miner has one sender.');
	const repeatedSender = sender.find((address, i) => sender.indexOf(address) !== i);
	if (repeatedSender !== undefined) {
		throw usageError(
			`--sender ${repeatedSender} is given twice`,
			'Each miner needs its own sender. Create another address and make it a control address of the other miner.',
		);
	}
	return miner.map((id, i) => ({ miner: id, sender: sender[i] ?? withoutSender(id).sender }));
}
