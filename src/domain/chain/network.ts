/**
 * The name that `StateNetworkName` returns for a network. Mainnet's genesis name is `testnetnet`, and the Liftoff upgrade
 * renamed it (lotus `chain/consensus/filcns/upgrades.go`). Release 0.1 wrote the genesis name into rosters. Use this
 * function only to compare networks: topics, envelopes and job ids must keep the roster's own spelling.
 */
export function canonicalNetwork(name: string): string {
	return name === 'testnetnet' ? 'mainnet' : name;
}

/** Public networks use the published proof parameters and 30 s epochs. */
export function isPublicNetwork(name: string): boolean {
	return ['mainnet', 'calibrationnet'].includes(canonicalNetwork(name));
}

/** Maps the common spellings of a public network to its name. The name of a private network stays as typed. */
export function networkName(typed: string): string {
	if (/^(filecoin[-_]?)?(main([-_]?net)?|testnetnet)$/i.test(typed)) return 'mainnet';
	if (/^(filecoin[-_]?)?cali(b|bration)?([-_]?(test)?net)?$/i.test(typed)) return 'calibrationnet';
	return /^butterfly([-_]?net)?$/i.test(typed) ? 'butterflynet' : typed;
}
