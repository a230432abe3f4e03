/** Limits of sector repair. */
export const repairLimits = {} as const;
