/** The query with which members compare their clocks. */
import { z } from 'zod';
import { u53 } from '../../../base/messaging/bounds.ts';
import { query } from '../../../base/messaging/fields.ts';

/** A member's Unix time in milliseconds. */
export const WALL_CLOCK = query('clock', 'members', z.null(), u53);
