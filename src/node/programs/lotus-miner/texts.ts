/** The commands of lotus-miner that our fixes print. */
import type { SoftwareTexts } from '../../../domain/monitoring/setup.ts';

export const texts: SoftwareTexts = {
	name: 'lotus-miner',
	// cli/spcli/actor.go
	controlCommand: (miner, addresses) => `lotus-miner --actor ${miner} actor control set --really-do-it ${addresses}`,
	attachAdvice: (path) =>
		`\`lotus-miner storage attach ${path}\` does that. If lotus-miner still has the path, restore it in storage.json.`,
	// miner/miner.go
	miningAdvice: () =>
		'Check that `lotus-miner info` answers, and that its log has the line "completed mineOne" in every epoch. Fix the error of "mining block failed", or restart lotus-miner if the lines have stopped.',
	canProxy: true,
};
