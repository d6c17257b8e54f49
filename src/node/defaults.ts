import os from 'node:os';

import { memoryShare } from '../base/system/memory.ts';
import type { NodeOptions } from '../cluster/local/node-options.ts';

const READ_WORKERS_MAX = 4;

/** The node options that have defaults. */
type Tuning = Pick<
  Required<NodeOptions>,
  | 'role'
  | 'zone'
  | 'joinAs'
  | 'joinTimeoutMs'
  | 'reapAfterMs'
  | 'electionTimeoutMs'
  | 'heartbeatIntervalMs'
  | 'readWorkers'
  | 'writeTimeoutMs'
  | 'transactionLimits'
  | 'sleepAfterMs'
  | 'compactBytes'
  | 'persist'
  | 'trailingBytes'
  | 'historyBytesMax'
>;

/** The default node options. */
export const NODE_DEFAULTS: Tuning = {
  role: 'voter',
  zone: '',
  joinAs: null,
  joinTimeoutMs: null,
  reapAfterMs: { voters: null, replicas: null },
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
  readWorkers: Math.min(READ_WORKERS_MAX, Math.max(2, os.availableParallelism() - 1)),
  writeTimeoutMs: 30_000,
  transactionLimits: { idleMs: 5000, totalMs: 60_000 },
  sleepAfterMs: 10_000,
  get compactBytes() {
    return memoryShare('log');
  },
  persist: null,
  get trailingBytes() {
    return Math.floor(memoryShare('log') / 2);
  },
  historyBytesMax: null,
};
