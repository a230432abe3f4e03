/** A child process of the sweep. It plays each case that it is sent. */
import type { Case } from './cases.ts';
import { play } from './play.ts';

process.on('message', (one: Case) => void play(one).then((outcome) => process.send(outcome)));
