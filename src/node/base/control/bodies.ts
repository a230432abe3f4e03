/** What the control server writes and its clients check. */
import { z } from 'zod';

/** Content of control.json in the home. */
export const ControlFile = z.object({ url: z.url(), token: z.string().min(1), pid: z.int() });
export type ControlFile = z.infer<typeof ControlFile>;

export const ControlErrorBody = z.object({
	error: z.object({ code: z.string(), message: z.string(), advice: z.string().nullable() }),
});
export type ControlErrorBody = z.infer<typeof ControlErrorBody>;
