/** The cases that `npm test -- --all` runs. The gate runs the others. */
export const SAMPLE = ['disk-unmounted', 'sender-empty', 'lotus-miner-gone'];
