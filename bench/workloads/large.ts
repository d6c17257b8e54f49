import { LARGE_ROWS, SMALL_ROWS } from './schema.ts';
import { OVERLOAD_CLIENTS, type Workload } from './workload.ts';

/** Requests per second of the open loop: a rate that all compared systems can sustain. */
const OPEN_RATE = 2000;

/** Reads and updates with skewed keys. They need the tables of accounts. */
export const MIXED: readonly Workload[] = [
  mixed('mixed/1M/64', SMALL_ROWS, 64),
  mixed('mixed/10M/64', LARGE_ROWS, 64),
  mixed('mixed/10M/640', LARGE_ROWS, OVERLOAD_CLIENTS),
  { ...mixed(`mixed/10M/open-${OPEN_RATE}`, LARGE_ROWS, 64), ratePerSecond: OPEN_RATE },
];

function mixed(name: string, rows: number, clients: number): Workload {
  return { name, role: 'leader', clients, operation: { kind: 'mixed', rows }, quick: false };
}
