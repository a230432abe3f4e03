/** Reads a Curio config layer, as `curio config get base` prints it (curio `deps/config/types.go`). */
import { z } from 'zod';
import { apiInfo, miner } from '../../base/config/fields.ts';
import { readForeignToml, type Source } from './findings.ts';

const Addresses = z.object({ mineraddresses: z.array(miner).default([]) });
const Layer = z.object({
	// Early layers have one table instead of a list.
	addresses: z.preprocess((value) => [value].flat(), z.array(Addresses)).optional(),
	apis: z.object({ chainapiinfo: z.array(apiInfo).default([]) }).optional(),
});

/** Returns undefined if the file names neither a miner nor a full node. */
export async function readCurioLayer(file: string): Promise<Source | undefined> {
	const { addresses = [], apis } = await readForeignToml(file, Layer);
	const miners = [...new Set(addresses.flatMap(({ mineraddresses }) => mineraddresses))];
	const fullNodes = apis?.chainapiinfo.map((url) => ({ url })) ?? [];
	return miners.length + fullNodes.length === 0 ? undefined : { origin: file, miners, fullNodes };
}
