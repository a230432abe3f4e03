/** The commands of Curio that our fixes print. */
import type { SoftwareTexts } from '../../../domain/monitoring/setup.ts';

export const texts: SoftwareTexts = {
	name: 'Curio',
	// cmd/sptool
	controlCommand: (miner, addresses) => `sptool --actor ${miner} actor control set --really-do-it ${addresses}`,
	attachAdvice: (path) => `Restore ${path} in Curio's storage.json, and restart Curio if it has started since.`,
	// tasks/winning, apt/curio.service
	miningAdvice: (miner) =>
		`Check that a running Curio node has EnableWinningPost and the address ${miner} in its layers. \`grep curio/winning /var/log/curio/curio.log\` shows the wins and errors of the packaged service.`,
	canProxy: true,
	// tasks/message/sender.go:183,247
	nonceRisk:
		'Curio chooses its nonces itself. A message that it sends from this key at the same moment as a proof can be refused. Look for failed tasks in Curio afterwards.',
};
