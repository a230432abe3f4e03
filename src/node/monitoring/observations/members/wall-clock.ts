import { z } from 'zod';
import { u53 } from '../../../base/messaging/bounds.ts';
import type { Query } from '../../../base/messaging/queries.ts';

/** A member's Unix time in milliseconds. */
export const WALL_CLOCK: Query<null, number> = { name: 'clock', callers: 'members', request: z.null(), response: u53 };
