/** The tables that the machines of a Curio cluster share. File names in comments are Curio's, at commit e0294b0f. */
import { randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** A file type's bit is 1 shifted by its position here (lib/storiface/filetype.go). */
const FILE_TYPES = ['unsealed', 'sealed', 'cache', 'update', 'update-cache'];

export interface SectorId {
	readonly Miner: number;
	readonly Number: number;
}

interface Declaration extends SectorId {
	readonly SectorFileType: number;
}

/** A row of `storage_path`, with its rows of `sector_location`. */
interface StoragePath {
	readonly urls: Set<string>;
	readonly sectors: Map<string, Declaration>;
}

export class CurioDatabase {
	isRunning = true;
	/** `StorageRPCSecret`, decoded. */
	readonly secret = randomBytes(32);
	/**
	 * `harmony_machines`: the layers of each machine, by host and port. A dead machine keeps its row for at least ten
	 * minutes (harmony/resources/resources.go:22). Delete the row to model a later moment.
	 */
	readonly machines = new Map<string, string>();
	readonly #paths = new Map<string, StoragePath>();

	/** Throws as every query does while the database is stopped. */
	connect(): void {
		if (!this.isRunning) throw new Error('failed to connect to `user=yugabyte database=yugabyte`: connection refused');
	}

	/** A machine declares its files when it starts. The rows outlast both the machine and the files. */
	async declare(id: string, directory: string, url: string): Promise<void> {
		const path = this.#paths.get(id) ?? { urls: new Set<string>(), sectors: new Map<string, Declaration>() };
		this.#paths.set(id, path);
		path.urls.add(url);
		for (const [position, type] of FILE_TYPES.entries()) {
			for (const name of await readdir(join(directory, type)).catch(() => [])) {
				const [miner, number] = name.replace('s-t0', '').split('-').map(Number);
				const known = path.sectors.get(name)?.SectorFileType ?? 0;
				path.sectors.set(name, { Miner: miner, Number: number, SectorFileType: known | (1 << position) });
			}
		}
	}

	/** `CurioAPI.StorageList` in cmd/curio/rpc/rpc.go lists the whole cluster, whichever machine is asked. */
	storageList(): Record<string, Declaration[]> {
		this.connect();
		return Object.fromEntries([...this.#paths].map(([id, { sectors }]) => [id, [...sectors.values()]]));
	}

	/** `DBIndex.StorageInfo` in lib/paths/db_index.go. */
	storageInfo(id: string): object {
		this.connect();
		const path = this.#paths.get(id);
		if (path === undefined) throw new Error(`no storage path ${id}`);
		return { ID: id, URLs: [...path.urls], Weight: 10, MaxStorage: 0, CanSeal: false, CanStore: true };
	}

	/** `findSectorUncached` in lib/paths/db_index.go. It does not ask whether a path's machine is alive. */
	findSector(sector: SectorId, fileTypes: number): object[] {
		this.connect();
		const name = `s-t0${sector.Miner}-${sector.Number}`;
		return [...this.#paths]
			.filter(([, { sectors }]) => ((sectors.get(name)?.SectorFileType ?? 0) & fileTypes) !== 0)
			.map(([id, { urls }]) => ({ ID: id, BaseURLs: [...urls], CanSeal: false, CanStore: true, Primary: true }));
	}
}
