/** Starts a node. This loads all of it, so `start` imports it only when the home and the config are usable. */

export { fetchOnStart } from '../compose/fetch-on-start.ts';
export { runEvaluation } from '../compose/run-evaluation.ts';
export { startNode } from '../compose/start-node.ts';
