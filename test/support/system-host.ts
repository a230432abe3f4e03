/** The system's randomness, sockets and event loop monitor, for tests of single features. */

import { listen } from '../../src/compat/listener.ts';
import { SOCKETS } from '../../src/io/chain/lotus-chain.ts';
import { monitorLoop } from '../../src/io/observe/loop-delay.ts';
import { systemRandom } from '../../src/io/observe/random.ts';

export const host = { random: systemRandom, http: { ...SOCKETS, fetch, listen }, monitorLoop };
