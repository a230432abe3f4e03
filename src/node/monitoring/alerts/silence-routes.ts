/** Serves `alerts ack`, `alerts mute`, `alerts unack` and `alerts unmute`. */
import { z } from 'zod';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { readJson } from '../../base/control/body.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Alerts } from './alerts.ts';
import { ALARMS } from './catalogue.ts';
import { type Group, groupsOf } from './group.ts';
import type { Silence } from './silences.ts';

const name = z.string().min(1).max(limits.extensionKeyChars);
const terms = {
	forMs: z.int().min(1).max(limits.silenceMaxMs),
	reason: z.string().max(limits.silenceReasonChars).default(''),
};
/** An id, the start of one, or an alarm code. Without it, the request applies to all. */
const target = name.optional();
const AckBody = z.strictObject({ target, ...terms });
const MuteBody = z.strictObject({ node: name.optional(), code: name.optional(), ...terms });
const EndBody = z.strictObject({ target });

export interface SilenceReport {
	/** The acks or mutes that the request set or ended. */
	readonly silences: readonly Silence[];
}

export function silenceRoutes({ control, core, roster }: Needs<'control' | 'core' | 'roster'>, alerts: Alerts): void {
	const by = (): string => core.nameOf(core.self);
	control.routes.post('/alerts/ack', async (context) => {
		const { target, ...rest } = await readJson(context, AckBody);
		const groups = chooseGroups(groupsOf(alerts.report().incidents), target);
		return context.json({ silences: groups.map((group) => alerts.silences.ack(group, { ...rest, by: by() })) });
	});
	control.routes.post('/alerts/mute', async (context) => {
		const { node, code, ...rest } = await readJson(context, MuteBody);
		const names = roster().peers.map((peer) => peer.name);
		if (node !== undefined && !names.includes(node)) {
			throw unknown(`the roster has no member ${node}`, `Its members are: ${names.sort().join(', ')}`);
		}
		// A member with a later release may raise a code that this one lacks.
		const codes = [...Object.keys(ALARMS), ...alerts.report().incidents.map((incident) => incident.code)];
		if (code !== undefined && !codes.includes(code)) {
			throw unknown(`there is no alarm ${code}`, 'docs/alarms.md lists the codes.');
		}
		return context.json({ silences: [alerts.silences.mute({ node, code }, { ...rest, by: by() })] });
	});
	for (const kind of ['ack', 'mute'] as const) {
		control.routes.post(`/alerts/un${kind}`, async (context) => {
			const { target } = await readJson(context, EndBody);
			const all = alerts.silences.list().filter((silence) => silence.kind === kind);
			const silences = all.filter(({ id, node, code, incident }) => isNamed(target, id, node, code, incident?.code));
			if (target !== undefined && silences.length === 0) throw unknown(`no ${kind} matches ${target}`, LIST_ADVICE);
			for (const silence of silences) alerts.silences.end(silence);
			return context.json({ silences });
		});
	}
}

const LIST_ADVICE = '`poster-node alerts` lists the incidents, acks and mutes with their ids.';
const MIN_ID_CHARS = 4;

function isNamed(target: string | undefined, id: string, ...names: (string | undefined)[]): boolean {
	return target === undefined || names.includes(target) || (target.length >= MIN_ID_CHARS && id.startsWith(target));
}

/** Naming a consequence acknowledges its cause. */
function chooseGroups(groups: readonly Group[], target: string | undefined): readonly Group[] {
	const chosen = groups.filter(({ cause, consequences }) =>
		[cause, ...consequences].some(({ id, code }) => isNamed(target, id, code)),
	);
	if (target !== undefined && chosen.length === 0) throw unknown(`no open incident matches ${target}`, LIST_ADVICE);
	return chosen;
}

function unknown(message: string, advice: string): PosterError {
	return new PosterError('alerts-unknown', message, { advice });
}
