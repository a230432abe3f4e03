/** The commands of Damocles that our fixes print. */
import type { SoftwareTexts } from '../../../domain/monitoring/setup.ts';

export const texts: SoftwareTexts = {
	name: 'Damocles',
	// internal/util_sealer_actor.go
	controlCommand: (miner, addresses) =>
		`damocles-manager util sealer actor --miner ${miner} control set --really-do-it ${addresses}`,
	attachAdvice: (path) => `Restore ${path} in sector-manager.cfg, and restart the manager if it has started since.`,
	// sophon-miner cmd/address.go
	miningAdvice: (miner) =>
		`\`sophon-miner address state ${miner}\` shows whether it mines, and its errors. \`sophon-miner address start ${miner}\` starts it.`,
	canProxy: false,
	// sophon-messager service/message_selector.go:351
	nonceRisk:
		"sophon-messager ignores the nonces in the mpool. A message that it sends from this key while a proof is pending can be lost, and Damocles can count it as landed. Stop the key's other messages first.",
};
