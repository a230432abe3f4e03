/** A built-in worker of release 0.16, as far as its first frame. */
import { frameHead } from '../../../src/io/native/worker/frame.ts';

process.stdout.write(frameHead({ type: 'ready', mode: process.argv[2], version: '0.16.0' }, 0));
process.stdin.resume();
