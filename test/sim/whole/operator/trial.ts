/** What the tasks share: the runs of one case, each in a fresh world. */
import assert from 'node:assert/strict';
import type { Case } from './draw.ts';
import { Outage } from './outage.ts';
import { type Fault, type JudgedPages, judgePages } from './pages.ts';
import { Provider } from './provider.ts';

export interface Result {
	/** `untested` means that the case gave the operator no promise to act on. */
	readonly outcome: 'held' | 'untested' | 'lost' | 'error';
	readonly detail: string;
	/** The epochs of the outage that the advice allowed, if it gave a time. */
	readonly allowed?: { readonly from: number; readonly until: number };
}

export class Trial {
	readonly case: Case;
	readonly story: string[] = [];
	pages: JudgedPages = { findings: [] };

	constructor(one: Case) {
		this.case = one;
	}

	/** Lets the operator act in a fresh world. All runs of a case are the same until its task begins, or until `slowFrom`. */
	async run<T>(title: string, act: (provider: Provider) => Promise<T>, slowFrom?: number): Promise<T> {
		using provider = await Provider.start(this.case, slowFrom);
		try {
			assert.equal(provider.faultySectors, 0, 'sectors were lost before the task began');
			return await act(provider);
		} finally {
			this.story.push(`--- ${title}`, ...provider.story());
		}
	}

	/** Call this at the end of a run in which the operator kept to the advice. */
	judgePages({ world }: Provider, fault?: Fault): void {
		this.pages = judgePages(world.notifications, fault);
	}

	/**
	 * Whether sectors are lost if the case's part is off between these epochs. Advice cannot count on luck, so proofs take
	 * their slowest ordinary time, and no stage of a boot comes early.
	 */
	loses(from: number, until: number): Promise<boolean> {
		const steps = async (provider: Provider): Promise<boolean> => {
			await provider.runTo(from);
			const outage = Outage.begin(provider, this.case.part);
			await provider.runTo(until);
			await outage.endAt(until, false);
			await provider.settle();
			return provider.faultySectors > 0;
		};
		return this.run(`off from ${from} to ${until}`, steps, from);
	}
}
