/** What the API of a lotus-miner with workers says about its stores, after storage/paths/index.go at commit b835fab70. */

const SEALED_AND_CACHE = 2 | 4;

export interface Store {
	readonly id: string;
	readonly sectors: readonly number[];
	/** Undefined for a store of lotus-miner itself. */
	readonly worker?: { readonly url: string };
	readonly isForSealing?: boolean;
}

export const declarationsOf = (miner: number, sectors: readonly number[]): object[] =>
	sectors.map((number) => ({ Miner: miner, Number: number, SectorFileType: SEALED_AND_CACHE }));

/** All these methods need an admin token (api/api_storage.go). `url` is that of lotus-miner. */
export function storeMethods(miner: number, url: string, list: () => readonly Store[]) {
	// A store has the URL of the process that attached it (cli/worker/worker.go:596).
	const infoOf = ({ id, worker, isForSealing = false }: Store) => ({
		ID: id,
		URLs: [`${worker?.url ?? url}/remote`],
		CanSeal: isForSealing,
		CanStore: !isForSealing,
	});
	return {
		StorageLocal: () => Object.fromEntries(list().flatMap(({ id, worker }) => (worker ? [] : [[id, id]]))),
		StorageList: () => Object.fromEntries(list().map(({ id, sectors }) => [id, declarationsOf(miner, sectors)])),
		// index.go:598
		StorageInfo: (id: string) => {
			const store = list().find((one) => one.id === id);
			if (store === undefined) throw new Error('sector store not found');
			return infoOf(store);
		},
		// index.go:450-473
		StorageFindSector: (sector, _files, _size, _fetch) =>
			list()
				.filter(({ sectors }) => sectors.includes(sector.Number))
				.map(infoOf)
				.map((info) => ({ ...info, BaseURLs: info.URLs })),
	};
}
