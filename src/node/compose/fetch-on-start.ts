/**
 * Fetches missing parameters for `start`. The node cannot start without them, so a download from other members cannot
 * use its network. This file opens a temporary one, which only dials.
 */

import { meshKeyOf } from '../../codec/mesh/mesh-key.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { mayBeQuiet } from '../../domain/neighbours.ts';
import { circuitName, type ParameterFile } from '../../domain/proofs/parameters.ts';
import { createLibp2pMesh } from '../../io/libp2p/create-mesh.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createLog } from '../../io/observe/log.ts';
import { createMetrics } from '../../io/observe/metrics.ts';
import { folderSource, gatewaySource } from '../../io/params/source.ts';
import type { Clock } from '../../ports/clock.ts';
import { isUrl, MESH_SOURCE } from '../base/config/config.ts';
import type { StartOptions } from '../base/config/reload/start-options.ts';
import { addressFile } from '../base/home/address-file.ts';
import { lockHome } from '../base/home/lock.ts';
import { loadRoster } from '../base/membership/roster-file.ts';
import type { ListedFile } from '../proving/params/listing.ts';
import { findMemberSources, type MemberSources } from '../proving/params/member-sources.ts';
import { type FetchedFile, fetchParameters, type ParamsStep } from '../proving/params/params.ts';
import { Keyring } from '../setup/rotation/keyring.ts';

const STDERR = 2;

/** Rejects with `params-…` or `home-in-use`. */
export async function fetchOnStart(
	options: StartOptions,
	missing: readonly ParameterFile[],
	onStep: (step: ParamsStep) => void,
): Promise<readonly FetchedFile[]> {
	const { params, testParameters, sources } = options.config.proofs;
	const clock = createClock();
	await using stack = new AsyncDisposableStack();
	try {
		// Only members have a mesh's test parameters.
		const sourceNames = testParameters === undefined ? sources : [MESH_SOURCE];
		const members = sourceNames.includes(MESH_SOURCE)
			? await askMembers(options, missing, clock, stack)
			: { sources: [], listed: [] };
		const all = sourceNames.flatMap((source) => {
			if (source === MESH_SOURCE) return members.sources;
			return [isUrl(source) ? gatewaySource(source) : folderSource(source)];
		});
		const files = testParameters === undefined ? missing : missing.map((file) => testFile(file, members.listed));
		return await fetchParameters(clock, all, {
			folder: testParameters ?? params,
			files,
			onStep,
			signal: options.signal,
			waitsForLocal: true,
		});
	} catch (error) {
		if (isPosterError(error, 'params-io', 'params-no-space')) {
			const option = testParameters === undefined ? 'params' : 'test_parameters';
			throw new PosterError(error.code, error.message, {
				cause: error.cause,
				meta: error.meta,
				advice: `The node must download parameters into ${testParameters ?? params}. That directory needs a writable disk with free space, and must belong to the node's user. Or set [proofs] ${option} in the config to another one.`,
			});
		}
		if (!isPosterError(error, 'params-unavailable')) throw error;
		throw new PosterError(error.code, error.message.trimEnd(), {
			advice:
				'Start a member that has the file, or run `poster-node params fetch --source URL_OR_DIR`. Then start this node again.',
		});
	}
}

async function askMembers(
	{ home, bootstrap, signal }: StartOptions,
	files: readonly ParameterFile[],
	clock: Clock,
	stack: AsyncDisposableStack,
): Promise<MemberSources> {
	const lock = await lockHome(home.paths.lock);
	stack.defer(() => lock.release());
	const { roster } = await loadRoster(home);
	const members = roster.peers.filter(({ id }) => id !== home.identity.id);
	const log = createLog({ level: 'error', base: {}, destination: STDERR });
	const ignore = (): 'ignore' => 'ignore';
	const { mesh, streams, keys } = await createLibp2pMesh(
		{ clock, log, metrics: createMetrics() },
		{
			privateKey: home.identity.toProtobuf(),
			...meshKeyOf(home),
			network: roster.network,
			listen: [],
			bootstrap,
			addressFile: addressFile(home.paths.knownAddresses),
			dht: false,
			onCloned: ignore,
		},
	);
	stack.defer(() => mesh.stop());
	keys.use((await Keyring.open({ home, roster: () => roster, clock })).accepted());
	// The many storage nodes of a large mesh have no parameters. They serve only to find the other members.
	mesh.setMembers(
		members.map((member) => ({
			id: member.id,
			addresses: [],
			link: mayBeQuiet(member, roster.peers) ? 'kept' : 'neighbour',
		})),
	);
	await mesh.start({ gossip: ignore, connected: ignore, disconnected: ignore });
	return findMemberSources({ mesh, streams, clock }, members, files, signal);
}

/** A test file has the name of the published one but other content, so its digest comes from a member's list. */
function testFile(published: ParameterFile, listed: readonly ListedFile[]): ParameterFile {
	const { head: _, ...file } = published;
	const digest = listed.find(({ name }) => name === file.name)?.digest;
	if (digest !== undefined) return { ...file, digest };
	throw new PosterError(
		'params-missing',
		`no reachable member has the test ${file.part} for ${circuitName(file.proofType)}`,
		{
			advice: 'Start a member that has them, or pass their directory with --test-parameters. Check --sector-size too.',
		},
	);
}
