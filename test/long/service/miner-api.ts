/** Serves the API of a stand-in lotus-miner for f01000, and writes its address and admin token into the given repo. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { jsonServer } from '../../support/fakes/json-server.ts';
import { fakeLotusMiner } from '../../support/programs/lotus/api.ts';

const PORT = 2345;
const [repo] = process.argv.slice(2);
const miner = await fakeLotusMiner({ serve: (handle) => jsonServer(handle, PORT) });
Object.assign(miner.methods, { ActorAddress: () => 'f01000', StorageLocal: () => ({ store: repo }) });
miner.index = { store: [] };
await writeFile(join(repo, 'token'), miner.token);
await writeFile(join(repo, 'api'), `/ip4/127.0.0.1/tcp/${PORT}/http`);
