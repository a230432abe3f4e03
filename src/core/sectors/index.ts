/** Which member stores which sectors, and which sectors it has failed to read. */

export { arrivingSectors, newSectorsOf, publishArriving, publishNewSectors } from './arrivals.ts';
export { type FailedAttempts, GATHER_RETRY_MS, noteFailedAttempt } from './attempts.ts';
export { givenUp, giveUpsOf, type MemberGiveUp, mayGiveUp } from './given-up.ts';
export { holdersOf, holdingsOf, onHoldings, onHoldingsPage, pruneHoldings } from './holdings.ts';
export { onOwnHoldings, onOwnHoldingsChanged, renewHoldings } from './own-holdings.ts';
export { forgetRefusals, onRefusal, onSectorsRead, refusalBy, refusalsOf, refusalsToAttach } from './refusals.ts';
export { sectorReaders } from './restore.ts';
export { isFoundOnlyInDht, isLikelyHolder, onHoldersFound, type Source, sourcesOf } from './sources.ts';
export { createSectorsState, type SectorsState } from './state.ts';
