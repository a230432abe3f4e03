/**
 * Keeps V8's young generation at its initial size (1 MiB). Import this module first.
 *
 * A buffer's memory is outside the heap and is freed when its handle is collected. A large young generation is
 * collected rarely, so streamed buffers accumulate and force a full collection every 50 ms. A small one halves the CPU
 * time of a transfer on both sides (`npm run bench -- streams`).
 */
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--semi-space-growth-factor=1');
// Waking helper threads costs more than collecting so small a space.
setFlagsFromString('--no-parallel-scavenge');
setFlagsFromString('--no-concurrent-array-buffer-sweeping');
// Collect it only when it is full.
setFlagsFromString('--no-minor-gc-task');
