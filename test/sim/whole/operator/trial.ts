/** What the tasks share: runs of one case, and the search for the limit that the advice should have named. */
import assert from 'node:assert/strict';
import type { Case } from './draw.ts';
import { type Fault, needlessPages } from './pages.ts';
import { Provider } from './provider.ts';

/** Advice may give away five minutes. */
export const SLACK_EPOCHS = 10;
/** A search ends here, so a gap of this size means "at least". */
const LONGEST_GAP_EPOCHS = 26;

export const FAILURES = ['lost', 'timid', 'paged', 'error'] as const;

export interface Result {
	/** `untested` means that the case gave the operator no promise to act on. */
	readonly outcome: 'held' | 'untested' | (typeof FAILURES)[number];
	readonly detail: string;
	/** The epochs between the advice and the limit that loses nothing. Only a measurement has them. */
	readonly gaps?: { readonly timeLeft?: number; readonly windowStart?: number; readonly windowEnd?: number };
}

export interface Options {
	/** Finds each gap to the epoch, which takes about four more runs. */
	readonly measure?: boolean;
	readonly logs?: boolean;
}

export class Trial {
	readonly case: Case;
	readonly options: Options;
	readonly story: string[] = [];
	/** The needless pages of the runs in which the operator kept to the advice. */
	readonly needless: string[] = [];

	constructor(one: Case, options: Options) {
		this.case = one;
		this.options = options;
	}

	/** Lets the operator act in a fresh world. All runs of a case are the same until its task begins, or until `slowFrom`. */
	async run<T>(title: string, act: (provider: Provider) => Promise<T>, slowFrom?: number): Promise<T> {
		using provider = await Provider.start(this.case, slowFrom);
		try {
			assert.equal(provider.faultySectors, 0, 'sectors were lost before the task began');
			return await act(provider);
		} finally {
			this.story.push(`--- ${title}`, ...provider.story(this.options.logs));
		}
	}

	/** Call this at the end of a run in which the operator kept to the advice. */
	judgePages({ world }: Provider, fault?: Fault): void {
		for (const { code, epoch } of needlessPages(world.notifications, fault)) this.needless.push(`${code} at ${epoch}`);
	}

	/**
	 * Whether sectors are lost after these steps. Advice cannot count on luck, so proofs take their slowest ordinary time
	 * from the epoch `slowFrom` on.
	 *
	 * In standby mode the advice also keeps the mesh ready to cover for the
	 * miner software. So the steps count as harmless only if they also are with software that has stopped sending.
	 */
	async loses(title: string, slowFrom: number, act: (provider: Provider) => Promise<void>): Promise<boolean> {
		const losesWith = (isMute: boolean): Promise<boolean> => {
			const steps = async (provider: Provider): Promise<boolean> => {
				for (const program of provider.world.callers) program.isMute = isMute;
				await act(provider);
				await provider.settle();
				return provider.faultySectors > 0;
			};
			return this.run(isMute ? `${title}, with software that sends nothing` : title, steps, slowFrom);
		};
		return (await losesWith(false)) || (this.case.setup === 'standby' && (await losesWith(true)));
	}

	/**
	 * Like `exceed`, for the time by which a part must be back. The mesh cannot know that a running proof will succeed, so
	 * that time allows for repeating it. An overrun that seems harmless is therefore played again with those proofs
	 * failing. A loss then counts only if following the advice survives the same failure.
	 */
	overrun(loses: (epochs: number, proofsFail: boolean) => Promise<boolean>): ReturnType<Trial['exceed']> {
		let losesAsAdvised: boolean | undefined;
		return this.exceed(async (epochs) => {
			if (await loses(epochs, false)) return true;
			if (!(await loses(epochs, true))) return false;
			losesAsAdvised ??= await loses(0, true);
			return !losesAsAdvised;
		});
	}

	/** Goes beyond the advice by some epochs. It is timid if more than the slack still loses nothing. */
	async exceed(
		loses: (epochs: number) => Promise<boolean>,
		most = LONGEST_GAP_EPOCHS,
	): Promise<{ readonly isTimid: boolean; readonly gap?: number }> {
		const slack = SLACK_EPOCHS + this.case.hiddenEpochs;
		const isTimid = most > slack && !(await loses(slack + 1));
		if (!this.options.measure) return { isTimid };
		let safe = isTimid ? slack + 1 : 0;
		let losing = 1 + (isTimid ? most : Math.min(most, slack));
		while (losing - safe > 1) {
			const middle = Math.ceil((safe + losing) / 2);
			if (await loses(middle)) losing = middle;
			else safe = middle;
		}
		return { isTimid, gap: safe };
	}
}
