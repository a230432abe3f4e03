/** Replays the flight recorder's files through the core. */

export type { DescribedDecision } from '../base/recorder/describe.ts';
export type { SegmentHeader } from '../base/recorder/format.ts';
export { type Difference, findRecordings, openReplay, type ReplayedStep } from '../base/recorder/replay.ts';
