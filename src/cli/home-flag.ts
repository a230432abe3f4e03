/** For the commands that a message tells the operator to run. */

export { homeFlag } from '../node/entry/home.ts';
