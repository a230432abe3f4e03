/**
 * Reads Curio's settings for `init`. Curio keeps them in its database as layers, which are TOML documents that override
 * each other (curio `deps/config/`). The operator saves them with `curio config get NAME`.
 *
 * We take the miners, the full nodes, the cluster's secret, and the settings that decide how Curio pays for a proof.
 * Keys are in lower case here, because Curio ignores their case.
 */
import { parse } from 'node:path';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { minersText } from '../../../../text/lists.ts';
import { registerSecret } from '../../../../text/safe-text.ts';
import { compact, type Table } from '../../../base/config/load/normalize.ts';
import { apiInfo, miner } from '../../../base/config/schema/fields.ts';
import { type Findings, feeLimit, type Source } from '../../common/findings.ts';
import { decodeAsGo, type ForeignFile, keysOf, notTaken } from '../../common/foreign-file.ts';

/** `MaxWindowPoStGasFee` in deps/config/types.go:40. */
const DEFAULT_MAX_FEE = '5 FIL';

const Accounts = z.array(z.string());
const Addresses = z
	.object({
		mineraddresses: z.array(miner),
		precommitcontrol: Accounts,
		commitcontrol: Accounts,
		dealpublishcontrol: Accounts,
		terminatecontrol: Accounts,
		disableworkerfallback: z.boolean(),
		disableownerfallback: z.boolean(),
	})
	.partial();
type Addresses = z.infer<typeof Addresses>;
const Layer = z.object({
	// Early layers have one table instead of a list.
	addresses: z.preprocess((value) => [value].flat(), z.array(Addresses)).optional(),
	apis: z.object({ chainapiinfo: z.array(apiInfo).optional(), storagerpcsecret: z.string().optional() }).optional(),
	fees: z.object({ maxwindowpostgasfee: feeLimit.optional(), maximizefeecap: z.boolean().optional() }).optional(),
});

/** The proving settings that `init` does not copy. It lists them in a note. */
const NOT_TAKEN = /^(proving\.|cuzk\.|subsystems\.\w*win(dow|ning)post)/i;

/** lotus-miner also has [Addresses], [Fees], [Proving] and [Subsystems], but with other keys or beside other sections. */
export function isCurioLayer({ file, table }: ForeignFile): boolean {
	const hasSection = (pattern: RegExp): boolean => Object.keys(table).some((section) => pattern.test(section));
	if (hasSection(/^(apis|cuzk|ingest|seal|alerting|batching)$/i)) return true;
	if (keysOf(table).some((key) => /^addresses\.mineraddresses$/i.test(key))) return true;
	const isLotus = parse(file).base === 'config.toml' || hasSection(/^(api|sealing|storage|chainstore)$/i);
	return !isLotus && hasSection(/^(addresses|fees|proving|subsystems)$/i);
}

/** Stacks the layers as `ApplyLayers` does: base comes first, and a later value replaces an earlier one. */
export function readCurioLayers(files: readonly ForeignFile[], findings: Findings): Source {
	const isBase = ({ file }: ForeignFile): boolean => parse(file).name === 'base';
	const ordered = files.toSorted((a, b) => Number(isBase(b)) - Number(isBase(a)));
	const layers = ordered.map((file) => decodeAsGo(file, Layer));
	for (const { file, table } of ordered) {
		const keys = keysOf(table).filter((key) => NOT_TAKEN.test(key));
		findings.notes.push(...notTaken(file, keys));
	}
	// Go decodes a list into the earlier one, so an entry keeps the keys that it does not set.
	let entries: readonly Addresses[] = [];
	for (const { addresses } of layers) entries = addresses?.map((entry, i) => ({ ...entries[i], ...entry })) ?? entries;
	const miners = new Set(entries.flatMap(({ mineraddresses = [] }) => mineraddresses));
	const inAnyLayer = new Set(layers.flatMap(({ addresses = [] }) => addresses.flatMap((a) => a.mineraddresses ?? [])));
	const replaced = [...inAnyLayer.difference(miners)].map(minerAddress);
	if (replaced.length > 0) {
		findings.notes.push(
			`Skipped ${minersText(replaced)}: as in Curio, a later layer replaces [[Addresses]]. To add them, run \`poster-node roster miner import\` with one layer at a time.`,
		);
	}
	const effective = <T>(pick: (layer: z.infer<typeof Layer>) => T | undefined): T | undefined =>
		layers.map(pick).findLast((value) => value !== undefined);
	const maxFee = effective(({ fees }) => fees?.maxwindowpostgasfee);
	const addresses = entries.flatMap(addressSettings);
	const fullNodes = effective(({ apis }) => apis?.chainapiinfo)?.map((url) => ({ url }));
	return {
		origin: ordered.map(({ file }) => file).join(', '),
		isSaved: true,
		miners: [...miners],
		fullNodes,
		software: { program: 'curio', miners: [...miners], fullNodes },
		clusterSecret: decodeSecret(effective(({ apis }) => apis?.storagerpcsecret)),
		maxFee,
		layerSettings: compact({
			// Layers that name no miner lack the base layer, which may set another limit.
			max_fee_fil: maxFee ?? (miners.size > 0 ? DEFAULT_MAX_FEE : undefined),
			maximize_fee_cap: effective(({ fees }) => fees?.maximizefeecap),
			addresses: addresses.length > 0 ? addresses : undefined,
		}),
	};
}

/** An operator may have blanked the secret out. The layer's other values are still of use then. */
function decodeSecret(text = ''): Uint8Array | undefined {
	const secret = z.base64().safeParse(text.trim()).data;
	if (!secret) return undefined;
	registerSecret(secret);
	return Buffer.from(secret, 'base64');
}

/** Empty for an entry that has only Curio's defaults. */
function addressSettings({
	mineraddresses = [],
	disableworkerfallback,
	disableownerfallback,
	...lists
}: Addresses): Table[] {
	const reserved = [...new Set(Object.values(lists).flatMap((list) => list ?? []))];
	const settings = {
		...(reserved.length > 0 && { reserved }),
		...(disableworkerfallback && { disable_worker_fallback: true }),
		...(disableownerfallback && { disable_owner_fallback: true }),
	};
	return Object.keys(settings).length === 0 ? [] : [{ miners: mineraddresses.map(minerAddress), ...settings }];
}
