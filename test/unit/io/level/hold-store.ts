/** Opens the store given as the argument, prints a line, and holds the lock until killed. */

import { nodeId } from '../../../../src/domain/ids.ts';
import { openStore } from '../../../../src/io/level/store.ts';

await openStore(process.argv[2] as string, nodeId('owner'));
console.log('open');
process.stdin.resume();
