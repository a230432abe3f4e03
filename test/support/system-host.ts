/** The system's randomness, sockets and event loop monitor, for tests of single features. */
import { SOCKETS } from '../../src/adapters/chain/lotus-chain.ts';
import { monitorLoop } from '../../src/adapters/observe/loop-delay.ts';
import { systemRandom } from '../../src/adapters/observe/random.ts';
import { listen } from '../../src/compat/listener.ts';

export const host = { random: systemRandom, http: { ...SOCKETS, fetch, listen }, monitorLoop };
