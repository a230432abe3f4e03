/** The cells that lose through a fault of ours, by cause, each with the sectors that it loses. A fix removes its cells. */
export const OPEN_FAULTS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
	'the hand-back comes too late when the last proof slows down': {
		'attached/prover-slows-a-lot/44/half-speed/lotus/tight/own-fast': 12,
		'attached/prover-slows-a-lot/46/fifth-speed/lotus/tight/own-fast': 12,
	},
	"a prover cancels a requested proof while the adapter's node is frozen": {
		'attached/adapter-pauses/62/lotus/tight/own-slow/bad-sector': 299,
	},
};
