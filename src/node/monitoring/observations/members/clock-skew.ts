/**
 * Raises `clock-skew` on a node whose wall clock differs from those of the other members.
 *
 * Invariant: a node blames its own clock only if at least two members differ from it in the same direction.
 *
 * Example: the clock of a is 10 minutes behind b and c, so a raises the alarm. b differs from a but agrees with c, and
 * raises nothing. Without c, both would raise one alarm with the subject "a and b".
 */

import { limits } from '../../../../domain/limits.ts';
import type { Facts } from '../../../../domain/monitoring/alarms.ts';
import { shuffled } from '../../../../ports/random.ts';
import { coarseDuration } from '../../../../text/format.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { MemberDirectory } from './members.ts';

/** Each node compares its wall clock with this many random members, at this interval. */
const CLOCK_PEERS = 3;
const CLOCK_CHECK_EPOCHS = 4;

/** How far a member's clock is ahead of this node's. */
export interface ClockOffset {
	readonly name: string;
	readonly ms: number;
}

export function watchClocks(
	{ random, core, alarms, tasks }: Needs<'random' | 'core' | 'alarms' | 'tasks'>,
	members: Pick<MemberDirectory, 'clockOffsetMs'>,
): void {
	const pauseMs = (): number => CLOCK_CHECK_EPOCHS * core.shortEpochMs();
	/** True while this node has the alarm. A round without any answer leaves it as it is. */
	let isWrong = false;
	tasks.every('clocks', pauseMs, async () => {
		const connected = core.members().filter(({ self, isConnected }) => !self && isConnected);
		// A node with a wrong clock needs every member's offset to date that member's alarms.
		const peers = shuffled(random, connected).slice(0, isWrong ? undefined : CLOCK_PEERS);
		const answers = await Promise.all(
			peers.map(async ({ id, name }) => ({ name, ms: await members.clockOffsetMs(id) })),
		);
		const all = answers.filter((answer): answer is ClockOffset => answer.ms !== null);
		const differing = all.filter(({ ms }) => Math.abs(ms) > limits.clockToleranceMs);
		// Another member may have the same wrong time. Its answer must not end the alarm while most members still differ.
		const isStillWrong = isWrong && differing.length > all.length / 2;
		const offsets = isStillWrong ? differing.slice(0, CLOCK_PEERS) : all;
		if (offsets.length === 0) return;
		const skew = clockSkew(core.nameOf(core.self), offsets);
		isWrong = skew.size > 0;
		alarms.replace('clock-skew', skew);
	});
}

/** Returns the alarm by its subject, if all these clocks differ from this node's in the same direction. */
export function clockSkew(self: string, offsets: readonly ClockOffset[]): Map<string, Facts<'clock-skew'>> {
	const [first] = offsets;
	if (first === undefined) return new Map();
	const differsLikeFirst = ({ ms }: ClockOffset): boolean =>
		Math.abs(ms) > limits.clockToleranceMs && ms * first.ms > 0;
	if (!offsets.every(differsLikeFirst)) return new Map();
	// Of only two clocks, either may be wrong.
	const isCertain = offsets.length > 1;
	const names = isCertain ? [self] : [self, first.name].sort();
	const others = offsets.map(({ name }) => name).join(', ');
	const facts = {
		reason: `The clock of ${self} is ${coarseDuration(Math.abs(first.ms))} ${first.ms > 0 ? 'behind' : 'ahead of'} ${others}.`,
		advice: `Run \`timedatectl set-ntp true\` on ${names.join(' and ')}.`,
		...(isCertain && { node: self }),
	};
	return new Map([[names.join(' and '), facts]]);
}
