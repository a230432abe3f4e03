/**
 * The cells that must lose, each with the sectors that it loses. The reasons are the rows of the table in
 * docs/adapters.md. A loss belongs here only if no decision of ours could avoid it without losing another cell. No
 * release may add a cell that an earlier one kept.
 */
export const LOSSES: Readonly<Record<string, Readonly<Record<string, number>>>> = {
	'standby or a change-over: the last submitter dies after it has begun a batch': {
		'sending-first/submitter-dies/22/sole-submitter/lotus/medium/own-slow/two-provers': 8,
	},
	'attached lotus-miner: the provers cannot finish or are away for 4 minutes, and Lotus has too little time left': {
		'attached/prover-dies/45/lotus/tight/own-too-slow/bad-sector': 299,
		'attached/prover-pauses/20/lotus/medium/own-too-slow': 12,
		'attached/prover-pauses/45/lotus/tight/own-slow': 12,
		'attached/prover-restarts/62/lotus/in-margin/own-too-slow': 12,
		'attached/prover-slows-a-lot/45/fifth-speed/lotus/in-margin/own-too-slow': 12,
	},
	"attached software: the adapter's node fails, and nothing else can prove in time": {
		'attached-no-fallback/adapter-dies/-3/curio/medium': 12,
		'attached-no-fallback/adapter-dies/20/damocles/medium/two-provers/dead-partition': 12,
		'attached-no-fallback/adapter-dies/45/curio/medium/two-provers/bad-sector': 200,
		'attached-no-fallback/adapter-restarts/20/curio/easy/bad-sector': 299,
		'attached-no-fallback/adapter-restarts/45/curio/medium/two-provers': 8,
		'attached/adapter-dies/62/lotus/tight/own-too-slow/bad-sector': 299,
		'attached/adapter-restarts/62/lotus/in-margin/own-too-slow/two-provers/bad-sector': 599,
	},
	'a take-over, or attached Curio or Damocles: the remaining provers cannot finish': {
		'attached-no-fallback/prover-dies/-3/damocles/easy/bad-sector': 299,
		'attached-no-fallback/prover-dies/20/damocles/medium/dead-partition': 8,
		'attached-no-fallback/prover-dies/45/curio/medium/bad-sector': 100,
		'taken-over-no-evidence/prover-dies/20/lotus/medium': 8,
		'taken-over-no-evidence/prover-dies/62/lotus/in-margin/two-provers': 4,
		'taken-over-no-evidence/prover-pauses/-3/damocles/in-margin/bad-sector': 100,
		'taken-over/prover-dies/20/lotus/in-margin': 12,
		'taken-over/prover-dies/45/curio/tight/two-provers/bad-sector': 100,
		'taken-over/prover-restarts/45/lotus/in-margin/bad-sector': 100,
		'taken-over/prover-restarts/62/damocles/tight': 4,
		'taken-over/prover-slows-a-lot/45/for-25-minutes/curio/in-margin/two-provers/bad-sector': 100,
	},
	'a take-over, or attached Damocles: no node can read a sector': {
		'attached-no-fallback/store-is-denied/-3/many-sectors/damocles/medium/two-provers/bad-sector/next-deadline': 600,
		'taken-over-no-evidence/storage-dies/-3/many-sectors/lotus/in-margin/two-provers/bad-sector': 300,
		'taken-over-no-evidence/storage-dies/20/few-sectors/damocles/in-margin': 1,
		'taken-over-no-evidence/storage-dies/45/many-sectors/damocles/in-margin/two-provers': 2,
		'taken-over-no-evidence/store-is-denied/-3/many-sectors/curio/easy/bad-sector/next-deadline': 300,
		'taken-over/storage-dies/-3/few-sectors/curio/easy/bad-sector/next-deadline': 6,
		'taken-over/storage-dies/45/few-sectors/curio/in-margin/two-provers': 1,
		'taken-over/store-is-denied/-3/many-sectors/curio/easy/bad-sector': 150,
		'taken-over/store-is-denied/20/few-sectors/damocles/easy/bad-sector/next-deadline': 3,
	},
	'a take-over: no submitter reaches a full node before the close': {
		'taken-over/submitter-dies/20/sole-submitter/lotus/easy': 12,
	},
};
