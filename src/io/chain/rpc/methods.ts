/**
 * Says of every method that we call on a full node whether a proof needs it. ask.ts accepts no other
 * method. method-check.ts probes these lists, and the manual names the needed methods.
 *
 * Invariant: a method outside `NEEDED` may fail or hang in every call, and the proofs still land.
 */

/** By the permission that a node's roles need. Each permission also needs the methods of the weaker ones. */
export const NEEDED = {
	read: [
		'ChainHead',
		'StateNetworkName',
		'StateGetActor',
		'StateMinerInfo',
		'StateMinerProvingDeadline',
		'StateMinerDeadlines',
		'StateMinerPartitions',
		'StateMinerSectors',
		'StateGetRandomnessFromBeacon',
	],
	// Without MpoolPending, a submitter protects its nonces by sending only just before the close.
	write: ['StateGetRandomnessFromTickets', 'MpoolPending', 'MpoolPush'],
	sign: ['WalletSignMessage'],
	/** Only for a borrowed key, so it is not probed. */
	borrow: ['MpoolPushMessage'],
} as const;

/** Without these, monitoring, fees or recoveries suffer, so the operator gets a warning. */
export const WANTED = {
	read: ['Version', 'ChainGetTipSetByHeight', 'StateLookupID', 'StateMinerAvailableBalance', 'StateSearchMsg'],
	write: ['GasEstimateMessageGas', 'GasEstimateGasPremium', 'ChainGetMessagesInTipset', 'MpoolGetNonce'],
	sign: ['WalletHas'],
} as const;

/** Some full nodes lack these, or only one feature uses them. They are not probed. */
export const OTHERS = [
	'AuthVerify',
	'ChainNotify',
	'ChainReadObj',
	'MinerGetBaseInfo',
	'StateAccountKey',
	'StateGetNetworkParams',
	'StateMinerPower',
	'StateNetworkVersion',
	'StateSectorExpiration',
	'WalletSign',
] as const;

export type Method =
	(typeof NEEDED)[keyof typeof NEEDED][number] | (typeof WANTED)[keyof typeof WANTED][number] | (typeof OTHERS)[number];

const ALL_NEEDED: ReadonlySet<Method> = new Set(Object.values(NEEDED).flat());

export function isNeeded(method: Method): boolean {
	return ALL_NEEDED.has(method);
}

/** These do not depend on a miner, and cost the full node nothing. So their outcome shows its own health (health.ts). */
export function isProbe(method: Method): boolean {
	return method === 'ChainHead' || method === 'StateNetworkName';
}

/** The steps of a due proof. They go before the reads that every miner needs at every head. */
const URGENT: readonly Method[] = [
	...NEEDED.write,
	...NEEDED.sign,
	...NEEDED.borrow,
	'StateMinerDeadlines',
	'StateMinerSectors',
	'StateGetRandomnessFromBeacon',
	'GasEstimateMessageGas',
	'MpoolGetNonce',
	// A view needs these only after a change of the state, such as a proof that has landed.
	'ChainReadObj',
	'StateMinerProvingDeadline',
];

export function isUrgent(method: Method): boolean {
	return isProbe(method) || URGENT.includes(method);
}

type ByPermission = Readonly<Record<'read' | 'write' | 'sign', readonly Method[]>>;

export function methodsFor(permission: string, { read, write, sign }: ByPermission): readonly Method[] {
	if (permission === 'sign') return [...read, ...write, ...sign];
	return permission === 'write' ? [...read, ...write] : read;
}
