/**
 * Node 26 can abort in optimized code that calls a function such as `Buffer.compare`, with "Lazy deopt after a fast API
 * call" (nodejs/node#66870). That is rare, so only the commands that run for months import this. The ordinary call takes
 * about 15 ns longer.
 */
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--no-turbo-fast-api-calls');
