/** A stand-in for the CSV queries of nvidia-smi: a function for simulations, and a program for real processes. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface FakeCard {
	uuid: string;
	/** @default 'NVIDIA GeForce RTX 3090' */
	name?: string;
	/** @default 24576 */
	totalMib?: number;
	/** Further values by the name of their field, such as `compute_cap`. */
	fields?: Record<string, string>;
	users?: { pid: number; program: string; usedMib: number }[];
	/** It has fallen off the bus. Remove it from the list to shift the numbers, as a reboot does. */
	isLost?: boolean;
}

export interface FakeDriver {
	cards: FakeCard[];
	fault?: keyof typeof DRIVER_FAULTS | 'hangs' | undefined;
	/** One lost card fails every query without `--id`, as with older drivers. */
	failsTogether?: boolean;
	/** A field that this driver is too old for. */
	unknownField?: string;
}

const DRIVER_FAULTS = {
	mismatch: {
		code: 18,
		text: 'Failed to initialize NVML: Driver/library version mismatch\nNVML library version: 550.120',
	},
	unloaded: {
		code: 9,
		text: "NVIDIA-SMI has failed because it couldn't communicate with the NVIDIA driver. Make sure that the latest NVIDIA driver is installed and running.\n",
	},
};

export const totalMibOf = ({ totalMib = 24_576 }: FakeCard): number => totalMib;
export const freeMibOf = (card: FakeCard): number =>
	(card.users ?? []).reduce((free, { usedMib }) => free - usedMib, totalMibOf(card));

/** The output and exit code of a query. Undefined if it hangs. */
export function answerSmi(driver: FakeDriver, args: readonly string[]): { code: number; text: string } | undefined {
	if (driver.fault !== undefined) return DRIVER_FAULTS[driver.fault];
	const option = (name: string) => args.find((arg) => arg.startsWith(`--${name}=`))?.split('=')[1];
	if (option('query-gpu')?.split(',').includes(driver.unknownField))
		return { code: 2, text: `Field "${driver.unknownField}" is not a valid field to query.` };
	const size = (mib: number): string => (option('format').includes('nounits') ? `${mib}` : `${mib} MiB`);
	const id = option('id');
	const cards = [...driver.cards.entries()].filter(([index, { uuid }]) => [undefined, `${index}`, uuid].includes(id));
	if (cards.length === 0) return { code: 6, text: 'No devices were found' };
	const errors = cards
		.filter(([, { isLost }]) => isLost)
		.map(([index]) => `Unable to determine the device handle for GPU${index}: 0000:4${index}:00.0: Unknown Error`);
	const working = errors.length > 0 && driver.failsTogether ? [] : cards.filter(([, { isLost }]) => !isLost);
	const records = working.flatMap(([index, card]): object[] => {
		const { uuid, name = 'NVIDIA GeForce RTX 3090', users = [] } = card;
		const memory = { 'memory.total': size(totalMibOf(card)), 'memory.free': size(freeMibOf(card)) };
		const traits = { compute_mode: 'Default', compute_cap: '8.6', ...card.fields };
		if (option('query-gpu')) return [{ index, uuid, name, driver_version: '550.120', ...memory, ...traits }];
		return users.map(({ pid, program, usedMib }) => ({
			gpu_uuid: uuid,
			pid,
			process_name: program,
			used_memory: size(usedMib),
		}));
	});
	const fields = (option('query-gpu') ?? option('query-compute-apps')).split(',');
	const rows = records.map((record) => fields.map((field) => record[field] ?? '[N/A]').join(', '));
	return { code: working.length === 0 ? 255 : 0, text: [...errors, ...rows].join('\n') };
}

/** Writes `nvidia-smi` into `folder`, which belongs in the PATH. Call it again to change what the program reports. */
export function installSmi(folder: string, driver: FakeDriver): void {
	const write = (name: string, content: string): void => {
		writeFileSync(join(folder, `${name}.new`), content, { mode: 0o755 });
		renameSync(join(folder, `${name}.new`), join(folder, name));
	};
	mkdirSync(folder, { recursive: true });
	write('nvidia-smi.json', JSON.stringify(driver));
	const words = [process.execPath, import.meta.filename, join(folder, 'nvidia-smi.json')];
	write('nvidia-smi', `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`);
}

if (process.argv[1] === import.meta.filename) {
	const [file, ...args] = process.argv.slice(2);
	const answer = answerSmi(JSON.parse(readFileSync(file, 'utf8')), args);
	if (answer === undefined) setTimeout(() => undefined, 120_000);
	else if (answer.text !== '') process.stdout.write(`${answer.text}\n`);
	process.exitCode = answer?.code;
}
