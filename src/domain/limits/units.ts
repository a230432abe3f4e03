export const KIB = 1024;
export const DAY_MS = 86_400_000;
export const PROVING_PERIOD_EPOCHS = 2_880;
export const RENEW_MS = 3_000;
