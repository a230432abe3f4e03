/** Read-only reports on the state. */

export { storedResults, view } from './view.ts';
