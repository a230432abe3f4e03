/**
 * The types of the control API, derived from the routes that the features serve.
 *
 * Each function below returns its handlers under keys such as `GET /status` (base/control/routes.ts). The CLI's client
 * takes its types from them, so the compiler finds a request that does not match its route.
 */

import type { z } from 'zod';
import type { Streamed } from '../base/control/routes.ts';
import type { membershipRoutes } from '../base/membership/routes.ts';
import type { alertRoutes } from '../monitoring/notifications/routes.ts';
import type { historyRoutes } from '../monitoring/observations/history/start.ts';
import type { startInventory } from '../monitoring/observations/members/start.ts';
import type { takeWorkerLists } from '../monitoring/observations/miner-software/probes/worker-lists.ts';
import type { startRehearsal } from '../monitoring/observations/rehearsal/start.ts';
import type { healthRoutes } from '../monitoring/observations/sectors/reports/routes.ts';
import type { startPlanning } from '../monitoring/verdict/planning/start.ts';
import type { startBackup } from '../operations/backup/start.ts';
import type { blocksRoutes } from '../operations/blocks/start.ts';
import type { computeRoutes } from '../operations/compute/start.ts';
import type { claimsRoutes } from '../operations/control/claims.ts';
import type { startStatus } from '../operations/control/status.ts';
import type { stopRoutes } from '../operations/control/stop.ts';
import type { dashboardRoutes } from '../operations/dashboard/start.ts';
import type { startDoctor } from '../operations/doctor/start.ts';
import type { startGiveUp } from '../operations/give-up/start.ts';
import type { recoveryRoutes } from '../operations/recovery/start.ts';
import type { reloadRoutes } from '../operations/reload/start.ts';
import type { repairRoutes } from '../operations/repair/start.ts';
import type { serveMinerRoles } from '../operations/roles/miner-roles.ts';
import type { extProverRoutes } from '../programs/damocles/adapter/routes.ts';
import type { requestRoutes } from '../proving/requests/routes.ts';
import type { startBorrow } from '../setup/borrow/start.ts';
import type { startRotation } from '../setup/rotation/start.ts';

type Served<Feature extends (...parts: never[]) => unknown> = Awaited<ReturnType<Feature>>;

type ControlApi = Served<typeof membershipRoutes> &
	Served<typeof alertRoutes> &
	Served<typeof historyRoutes> &
	Served<typeof startInventory> &
	Served<typeof takeWorkerLists> &
	Served<typeof startRehearsal> &
	Served<typeof healthRoutes> &
	Served<typeof startPlanning> &
	Served<typeof startBackup> &
	Served<typeof blocksRoutes> &
	Served<typeof computeRoutes> &
	Served<typeof claimsRoutes> &
	Served<typeof startStatus> &
	Served<typeof stopRoutes> &
	Served<typeof dashboardRoutes> &
	Served<typeof startDoctor> &
	Served<typeof startGiveUp> &
	Served<typeof recoveryRoutes> &
	Served<typeof reloadRoutes> &
	Served<typeof repairRoutes> &
	Served<typeof serveMinerRoles> &
	Served<typeof extProverRoutes> &
	Served<typeof requestRoutes> &
	Served<typeof startBorrow> &
	Served<typeof startRotation>;

/** What a client sends to each path of a method, and what it gets. A parameter such as `:id` matches any text. */
export type Routes<Method extends 'GET' | 'POST' | 'DELETE'> = {
	[Key in keyof ControlApi as Key extends `${Method} ${infer Path}` ? WithParameter<Path> : never]: {
		readonly query: ControlApi[Key] extends { query: infer Schema } ? Sent<Partial<z.output<Schema>>> : never;
		readonly body: ControlApi[Key] extends { body: infer Schema } ? Sent<z.input<Schema>> : Uint8Array | NoFields;
		readonly answer: AnswerOf<Served<ControlApi[Key]>>;
	};
};

type NoFields = Record<string, never>;
type WithParameter<Path> = Path extends `${infer Start}:${string}` ? `${Start}${string}` : Path;
/** A client may pass read-only values, and undefined for an optional key. */
type Sent<T> = { readonly [Key in keyof T]: Sent<T[Key]> | (undefined extends T[Key] ? undefined : never) };
/** A `Response` without a type is an error or no JSON. */
type AnswerOf<Result> = Result extends Streamed<infer Answer> ? (unknown extends Answer ? never : Answer) : Result;
