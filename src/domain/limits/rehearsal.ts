/** Limits of the continuous rehearsal. */
export const rehearsalLimits = {} as const;
