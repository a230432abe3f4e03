/**
 * The cells that must lose, by reason, each with the sectors that it loses. A loss belongs here only if no decision of
 * ours could avoid it without losing another cell. No release may add a cell that an earlier one kept.
 */
export const LOSSES: Readonly<Record<string, Readonly<Record<string, number>>>> = {};
