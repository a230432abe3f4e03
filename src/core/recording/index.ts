/** Encodes snapshots and steps for the recorder. It treats the state as opaque data. */

export { Packer } from './packer.ts';
export { putSnapshot, readSnapshot } from './snapshot.ts';
export { type Notice, noticesOf, packStep, putEvent, putOutcome, type RecordedStep, readSteps } from './steps.ts';
export { Unpacker } from './unpacker.ts';
