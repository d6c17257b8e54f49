/** Shared dependencies for the tests of reads and writes. */
import { Histogram } from '../../base/pure/histogram.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { type Random, Sfc32 } from '../../base/pure/prng.ts';
import type { TransactionLimits } from './open-transactions.ts';

/** A test node's identity and transaction limits. */
export const NODE: {
  readonly self: () => NodeId;
  readonly limits: TransactionLimits;
  readonly random: Random;
  readonly durations: Histogram;
} = {
  self: () => 'n0',
  random: new Sfc32(1, 2),
  durations: new Histogram(),
  limits: { idleMs: 100, totalMs: 250 },
};
