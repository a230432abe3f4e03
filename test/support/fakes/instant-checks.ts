/** Preloaded into a node process: every storage node passes every sector check at once. */
import { setImmediate } from 'node:timers/promises';
import { Queries } from '../../../src/node/base/messaging/queries.ts';
import { CHECK } from '../../../src/node/proving/storage/sector-queries.ts';

const handle = Reflect.get(Queries.prototype, 'handle');
const pass = ({ sectors }) => setImmediate({ good: sectors.map(({ number }) => number), failed: [] });

Queries.prototype.handle = function (query, handler) {
	handle.call(this, query, query === CHECK ? pass : handler);
};
