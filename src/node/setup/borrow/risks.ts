/**
 * A borrowed key's other messages are safe as long as one full node assigns all its nonces. These are the setups in which
 * something else assigns some.
 */
import type { Setup, Tool } from '../../../domain/setup.ts';
import type { Profile } from '../../monitoring/observations/members/profile.ts';

/** The first release whose submitters leave the nonce to the full node. */
const ASSIGNING_MINOR = 8;

export interface Signer {
	readonly name: string;
	readonly profile: Pick<Profile, 'version' | 'fullNodes'> | undefined;
}

const OWN_NONCES: Record<Tool, string | undefined> = {
	'lotus-miner': undefined,
	// curio `tasks/message/sender.go:183,247`
	sptool:
		'Curio chooses its nonces itself. A message that it sends from this key at the same moment as a proof can be refused. Look for failed tasks in Curio afterwards.',
	// sophon-messager `service/message_selector.go:351`
	'damocles-manager':
		"sophon-messager ignores the nonces in the mpool. A message that it sends from this key while a proof is pending can be lost, and Damocles can count it as landed. Stop the key's other messages first.",
};

/** `lender` found the key in its full node. `others` are the miner's other submitters. */
export function risksOfLoan(
	lender: Signer,
	others: readonly Signer[],
	{ tool, fullNode }: Setup,
	ownVersion: string,
): readonly string[] {
	const [first = 'the full node', ...fallbacks] = lender.profile?.fullNodes ?? [];
	const isOlder = ({ profile }: Signer): boolean =>
		profile?.version !== ownVersion && Number(/^0\.(\d+)\./.exec(profile?.version ?? '0.0.')?.[1]) < ASSIGNING_MINOR;
	return [
		`A proof can displace a message of this key that is sent through another full node than ${first} of ${lender.name}.`,
		tool === undefined
			? 'The miner software is unknown. Curio and sophon-messager choose their nonces themselves, so a proof can displace their messages from this key.'
			: OWN_NONCES[tool],
		fallbacks.length > 0 &&
			`If ${first} does not answer or lacks the key, ${lender.name} uses a fallback, which may not have seen the key's newest messages.`,
		// forest `src/message_pool/nonce_tracker.rs` has no stored counter, unlike Lotus and Venus.
		fullNode === 'forest' &&
			'Forest assigns a nonce again if its mpool loses the message. Do not restart it while a proof is pending.',
		...[lender, ...others].map((signer) =>
			isOlder(signer)
				? `${signer.name} (${signer.profile?.version ?? 'release unknown'}) chooses nonces itself, and can replace any message of this key. Upgrade it first.`
				: signer !== lender &&
					`${signer.name} is a submitter too. If it finds this key in another full node, its proofs can displace a message. Stop it, or let it use the same full node.`,
		),
	].filter((risk) => typeof risk === 'string');
}
