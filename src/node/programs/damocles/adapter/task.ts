/** The fields that Damocles' two protocols share (pkg/extproc/stage in damocles-manager). */

import { z } from 'zod';
import { msToClose } from '../../../../domain/chain/chain-timing.ts';
import { hex32 } from '../../../../domain/ids.ts';

const SIZES = ['2KiB', '8MiB', '512MiB', '32GiB', '64GiB'];

export const bytes32 = z
	.array(z.int().min(0).max(255))
	.length(32)
	.transform((bytes) => hex32(Buffer.from(bytes).toString('hex')));

/** rust-fil-proofs says V1_2 for the chain's V1_1. */
export const WINDOW_NAMES = SIZES.map((size) => `StackedDrgWindow${size}V1_2`);
const WINNING_NAMES = SIZES.map((size) => `StackedDrgWinning${size}V1`);

/**
 * Turns a name into the chain's `RegisteredPoStProof`. In the order of `SIZES`, the WindowPoSt V1_1 types have the
 * numbers 10 to 14, and the WinningPoSt types 0 to 4.
 */
export const windowType = z
	.enum(WINDOW_NAMES, 'expected a WindowPoSt proof type such as StackedDrgWindow32GiBV1_2')
	.transform((name) => 10 + WINDOW_NAMES.indexOf(name));
export const winningType = z
	.enum(WINNING_NAMES, 'expected a WinningPoSt proof type')
	.transform((name) => WINNING_NAMES.indexOf(name));

/** The time until the deadline closes. By default, Damocles starts 10 epochs after the challenge. */
export const BUDGET_MS = msToClose(10);
