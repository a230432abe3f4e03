import { z } from 'zod';
import type { Query } from '../../base/messaging/queries.ts';

/** A member's Unix time in milliseconds. */
export const WALL_CLOCK: Query<null, number> = { name: 'clock', request: z.null(), response: z.int() };
