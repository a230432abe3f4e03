/**
 * Surveys the machine for `evaluate`.
 *
 * Anybody can name any miner with --miner, and verify its latest proof. This machine may have the repo of another
 * miner, for example from a tutorial. Its storage paths and sector size say nothing about the named one, so they must
 * not fail it.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { minersText } from '../../../text/lists.ts';
import { mayReachService } from '../../programs/common/listeners.ts';
import { listSectorMiners } from '../../programs/common/sector-files.ts';
import { type Survey, type SurveyFlags, surveyMachine, surveyMiner } from '../discovery/survey.ts';

/** `file` is the config of the temporary node. */
export async function surveyForEvaluation(flags: SurveyFlags, env: NodeJS.ProcessEnv, file: string): Promise<Survey> {
	const survey = await surveyNamedMiners(flags, env, file);
	const { findings } = survey;
	// The temporary node calls every full node, also one that is stopped. Its port must not get the token.
	const fullNodes = findings
		.get('fullNodes')
		?.map(async (one) => ((await mayReachService(one.url)) ? { url: parseApiInfo(one.url).href } : one));
	if (fullNodes) findings.override({ origin: findings.origin('fullNodes'), fullNodes: await Promise.all(fullNodes) });
	return survey;
}

async function surveyNamedMiners(flags: SurveyFlags, env: NodeJS.ProcessEnv, file: string): Promise<Survey> {
	const surveyWith = async (given: SurveyFlags): Promise<Survey> => {
		const survey = await surveyMachine(given, env, file);
		await surveyMiner(survey);
		return survey;
	};
	const { miner: named = [], ...otherFlags } = flags;
	const namesSetup = (flags.storage ?? flags.from ?? flags.confDir) !== undefined;
	if (named.length === 0 || namesSetup) return surveyWith(flags);
	const machine = await surveyWith(otherFlags);
	if (await hasOneOf(machine, named)) return surveyWith(flags);

	const survey = await surveyWith({ ...flags, discover: false });
	const { findings } = machine;
	survey.findings.add(
		{ origin: findings.origin('fullNodes'), fullNodes: findings.get('fullNodes') },
		{ origin: findings.origin('params'), params: findings.get('params') },
	);
	const skipped = `Skipped the storage of ${findings.origin('storage')}, where no sector of ${minersText(named.map(minerAddress))} was found. To test it anyway, name its paths with --storage.`;
	if (findings.get('storage') !== undefined) survey.findings.notes.push(skipped);
	// These may say why no full node was found.
	if (findings.get('fullNodes') === undefined) survey.findings.notes.push(...findings.notes);
	return survey;
}

/** True if a program on this machine works for one of these miners, or its storage paths have a sector of one. */
async function hasOneOf({ findings }: Survey, named: readonly ActorId[]): Promise<boolean> {
	const includesOne = (miners: readonly ActorId[] = []): boolean => miners.some((miner) => named.includes(miner));
	if ([...findings.all('miners'), ...findings.all('software').map(({ miners }) => miners)].some(includesOne))
		return true;
	const paths = findings.get('storage')?.paths ?? [];
	return paths.length > 0 && includesOne((await listSectorMiners(paths, findings)).miners);
}
