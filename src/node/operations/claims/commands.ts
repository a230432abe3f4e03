/** The operator commands of `claims reset` and `claims remove`. Each carries work ids. */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import type { OperatorCommand } from '../../base/messaging/signed-commands.ts';

const schema = z.array(z.string().regex(/^[0-9a-f]{64}$/)).max(limits.commandWorks);

export const RESET_CLAIMS: OperatorCommand<string[]> = { name: 'claims-reset', schema, durable: false };
export const REMOVE_CLAIMS: OperatorCommand<string[]> = { name: 'claims-remove', schema, durable: false };
