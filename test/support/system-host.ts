/** The system's randomness, sockets and event loop monitor, for tests of single features. */

import { SOCKETS } from '../../src/io/chain/lotus-chain.ts';
import { monitorLoop } from '../../src/io/observe/loop-delay.ts';
import { systemRandom } from '../../src/io/observe/random.ts';
import { listen } from '../../src/miner-protocols/listener.ts';

export const host = { random: systemRandom, http: { ...SOCKETS, fetch, listen }, monitorLoop };
