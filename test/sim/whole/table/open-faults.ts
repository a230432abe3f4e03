/** The cells that lose through a fault of ours, by cause, each with the sectors that it loses. A fix removes its cells. */
export const OPEN_FAULTS: Readonly<Record<string, Readonly<Record<string, number>>>> = {};
