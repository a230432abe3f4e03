/** The miner software that the mesh knows. */
export { LAYER_ADVICE, PROGRAMS, secretFiles } from '../programs/index.ts';
