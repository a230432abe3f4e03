/** A log that discards its entries. */
import type { Log } from '../../src/ports/log.ts';

const ignore = (): void => undefined;

export const silentLog: Log = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => silentLog };
