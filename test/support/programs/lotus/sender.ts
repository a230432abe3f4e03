/** How lotus-miner pays for a proof. Files are those of its storage/ folder at commit b835fab70. */
import { type Daemon, type Message, requiredFunds, type SendSpec } from '../daemon.ts';

/** `[Addresses]` */
interface AddressConfig {
	readonly PreCommitControl: readonly string[] | null;
	readonly CommitControl: readonly string[] | null;
	readonly TerminateControl: readonly string[] | null;
	readonly DealPublishControl: readonly string[] | null;
	readonly DisableWorkerFallback: boolean;
	readonly DisableOwnerFallback: boolean;
}

/** wdpost/wdpost_run.go:638-726. The full node assigns the nonce, and nothing replaces a stuck message. */
export async function submitPost(
	daemon: Daemon,
	miner: number,
	call: Message,
	spec: SendSpec,
	config: AddressConfig,
): Promise<void> {
	const { worker } = await daemon.addressesOf(miner);
	const message = await daemon.estimate({ ...call, From: worker }, spec);
	const good = requiredFunds(message);
	const frugal = requiredFunds(await daemon.priced(message, 5, 4));
	// ctladdr/addresses.go:88-158. It does not ask whether the wallet has the key of a second choice.
	let From = worker;
	let available = frugal < good ? frugal : good;
	for (const key of await candidates(daemon, miner, config)) {
		const { balance } = await daemon.account(key);
		const isGood = balance >= good;
		if (isGood && !(await daemon.holds(key))) continue;
		if (isGood || balance > available) [From, available] = [key, balance];
		if (isGood) break;
	}
	// It lowers the cap to the balance (:724). But the push has the first spec, which may maximize the cap again (:643).
	const GasFeeCap = available < good ? `${available / BigInt(message.GasLimit)}` : message.GasFeeCap;
	await daemon.pushMessage({ ...message, From, GasFeeCap }, spec);
}

/** ctladdr/addresses.go:48-82. There the control addresses come from a map, in any order. */
async function candidates(daemon: Daemon, miner: number, config: AddressConfig): Promise<string[]> {
	const { owner, worker, control } = await daemon.addressesOf(miner);
	const lists = [config.PreCommitControl, config.CommitControl, config.TerminateControl, config.DealPublishControl];
	const taken = [owner, worker];
	for (const address of lists.flatMap((list) => list ?? [])) taken.push((await daemon.account(address)).key);
	const keys = control.filter((key) => !taken.includes(key));
	if (keys.length === 0 || !config.DisableWorkerFallback) keys.push(worker);
	if (!config.DisableOwnerFallback) keys.push(owner);
	return keys;
}
