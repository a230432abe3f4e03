/** Command-line options of the rehearsal. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { DEVNET_SECTORS } from '../../../src/devnet/genesis.ts';
import { proofShape } from '../../../src/domain/proofs/proof.ts';
import { fleetMiners } from '../../support/fleet.ts';
import { FIRST_FARM_SECTOR } from '../../support/sector-farm.ts';
import { parseProvers } from '../../support/slot-fleet.ts';
import { ZERO_SECTORS } from '../../support/zero-sectors.ts';

export const USAGE = `npm run rehearsal -- [options]

Proves one deadline of a mainnet-size miner with real node processes and the embedded chain. Linux only.

  --snark stand-in|real  stand-in: a test program makes each SNARK from the test trapdoor (default)
                         real: the built-in prover proves one partition; needs 61 to 63 GB of disk and can take hours
  --size 32GiB|64GiB     sector size (default 32GiB)
  --lose-disk            lose a disk with the only copy of scattered sectors, skip exactly those, restore the disk
                         and win the power back in the next proving period; needs cargo
  --fleet                40 miners in mixed modes on 400 shared paths: measure the idle full node calls and the
                         reports, then prove one partition each of several miners and kill a prover
  --machines N           N nodes, a dead server and 4 miners with faulty sectors: resume all nodes at once, measure the
                         idle mesh, starve it, kill the bootstrap node and a quarter of the machines, and prove a block
                         and a deadline with the DHT alone; needs \`ss\` and 200 MB of memory per machine
  --slots NxS,NxS…       one prover for each term, with N slots whose stand-in SNARKs take S seconds: time a deadline
                         of 2 KiB sectors, and compare it with the best possible schedule
  --miners N             with --fleet: miners (default 40)
  --paths N              with --fleet: storage paths, on up to four nodes (default 400)
  --idle-seconds N       with --fleet: duration of the four idle epochs; with --machines: of the measurement
                         and of the starvation (default 120)
  --params DIR           folder for the test parameters; existing ones are reused (default: a temporary folder)
  --sectors N            sectors that are indexed but not due (default 1300000); with --fleet, all (default 6500000)
  --partitions N         partitions in the deadline (default 4, 1 with --snark real, 8 with --fleet,
                         28 with --slots)
  --partition-sectors N  sectors per partition (default: a full partition)
  --rows-to-discard 1|2  tree rows that vanilla generation rebuilds (default 2, as rust-fil-proofs seals;
                         1 with --fleet)
  --delay-ms N           minimum time of a stand-in proof (default 0)
  --skip-benchmarks      skip the growth, idle rescan and stream targets (implied by --snark real,
                         --lose-disk and --fleet)
  --dir DIR              parent of the run's temporary folder (default /var/tmp)
  --sector-cache DIR     keep the indexed sectors here and reuse them in later runs
  --keep                 keep logs, homes and proofs; a failed run always keeps them
  --json                 print the report as one JSON line at the end

Exit code 1 means that the rehearsal failed, 2 that an option is invalid. A missed performance target is no failure.`;

const MACHINES_OPTIONS = /^--(machines|idle-seconds|rows-to-discard|delay-ms|dir|keep|json|help)\b/;
const SLOTS_OPTIONS = /^--(slots|partitions|dir|keep|json|help)\b/;

export type Options = ReturnType<typeof parseOptions>;

export function parseOptions(args: string[]) {
	const { values } = parseArgs({
		args,
		options: {
			snark: { type: 'string', default: 'stand-in' },
			size: { type: 'string', default: '32GiB' },
			'lose-disk': { type: 'boolean', default: false },
			fleet: { type: 'boolean', default: false },
			machines: { type: 'string' },
			slots: { type: 'string' },
			miners: { type: 'string' },
			paths: { type: 'string' },
			'idle-seconds': { type: 'string' },
			params: { type: 'string' },
			sectors: { type: 'string' },
			partitions: { type: 'string' },
			'partition-sectors': { type: 'string' },
			'rows-to-discard': { type: 'string' },
			'delay-ms': { type: 'string' },
			'skip-benchmarks': { type: 'boolean', default: false },
			dir: { type: 'string', default: '/var/tmp' },
			'sector-cache': { type: 'string' },
			keep: { type: 'boolean', default: false },
			json: { type: 'boolean', default: false },
			help: { type: 'boolean', default: false },
		},
	});
	const integer = (name: keyof typeof values, fallback: number, min: number, max: number) => {
		const text = String(values[name] ?? fallback);
		if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
		throw new Error(`--${name}: expected an integer from ${min} to ${max}, got "${text}"`);
	};
	const { snark, size, fleet, keep, json, help } = values;
	if (size !== '32GiB' && size !== '64GiB') throw new Error(`--size: expected 32GiB or 64GiB, got "${size}"`);
	const shape = { ...ZERO_SECTORS[size], ...proofShape(ZERO_SECTORS[size].proofType) };
	if (snark !== 'stand-in' && snark !== 'real') throw new Error(`--snark: expected stand-in or real, got "${snark}"`);
	const real = snark === 'real';
	const loseDisk = values['lose-disk'];
	if (fleet && (real || loseDisk || size !== '32GiB'))
		throw new Error('--fleet cannot be combined with --snark real, --lose-disk or --size 64GiB.');
	const machines = values.machines === undefined ? 0 : integer('machines', 0, 10, 400);
	for (const [form, allowed] of Object.entries({ machines: MACHINES_OPTIONS, slots: SLOTS_OPTIONS })) {
		const foreign = args.find((arg) => arg.startsWith('--') && !allowed.test(arg));
		if (form in values && foreign !== undefined) throw new Error(`--${form} cannot be combined with ${foreign}.`);
	}
	const stray = (['miners', 'paths', 'idle-seconds'] as const).find(
		(name) => !fleet && machines === 0 && values[name] !== undefined,
	);
	if (stray !== undefined) throw new Error(`--${stray} needs --fleet.`);
	const miners = fleet ? integer('miners', 40, 12, 400) : 1;
	const senders = fleetMiners({ miners, partitions: miners }).filter(({ isDue }) => isDue).length;
	const partitions = fleet
		? integer('partitions', 8, 2, senders)
		: integer('partitions', real ? 1 : 4, 1, Math.floor(FIRST_FARM_SECTOR / shape.partitionSectors));
	const partitionSectors = integer('partition-sectors', shape.partitionSectors, 8, shape.partitionSectors);
	if (real && partitions > 1) throw new Error('--snark real proves one partition. Remove --partitions.');
	if (real && loseDisk) throw new Error('--lose-disk needs the stand-in SNARK. Remove --snark.');
	const path = (given?: string) => (given === undefined ? undefined : resolve(given));
	return {
		snark,
		size,
		shape,
		loseDisk,
		fleet,
		miners,
		paths: integer('paths', 400, 1, 4_000),
		idleMs: 1000 * integer('idle-seconds', 120, 1, 3_600),
		params: path(values.params),
		sectors: fleet
			? integer('sectors', 6_500_000, miners * partitionSectors, 4 * DEVNET_SECTORS)
			: integer('sectors', 1_300_000, 1_000, DEVNET_SECTORS - FIRST_FARM_SECTOR),
		partitions,
		partitionSectors,
		rowsToDiscard: integer('rows-to-discard', fleet ? 1 : 2, 1, 2),
		delayMs: integer('delay-ms', 0, 0, 3_600_000),
		benchmarks: !real && !loseDisk && !fleet && !values['skip-benchmarks'],
		dir: resolve(values.dir),
		sectorCache: path(values['sector-cache']),
		keep,
		json,
		help,
		machines,
		provers: values.slots === undefined ? [] : parseProvers(values.slots),
		...(values.slots !== undefined && { partitions: integer('partitions', 28, 1, 200) }),
		// Each miner has one partition, with a sector per storage node. Six machines store nothing.
		...(machines > 0 && { miners: 4, partitions: 4, partitionSectors: machines - 6 }),
	} as const;
}
