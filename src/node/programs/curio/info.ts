/** The answer of a Curio machine to `Info` (curio `cmd/curio/rpc/rpc.go`). */
import { z } from 'zod';

/** A Go `sql.NullString` that holds a list with commas. */
const NullList = z.object({ String: z.string() }).transform((field) => field.String.split(',').filter(Boolean));

export const CurioInfo = z.object({
	HostPort: z.string(),
	/** The machine is cordoned. */
	Unschedulable: z.boolean(),
	Tasks: NullList,
	Miners: NullList,
});
