import type { Protocol } from '../../base/pure/chain-policy.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { count, duration, flag, oneOf } from '../options/value.ts';

/** Options of `quorlite bench`. The duration is in milliseconds. */
export interface BenchOptions extends AccessOptions {
  readonly duration: number;
  readonly clients: number;
  readonly protocol: Protocol;
  readonly json: boolean;
}

/** Option definitions for `quorlite bench`. */
export const benchOptions: OptionTable<BenchOptions> = {
  duration: option(duration({ min: '100ms', max: '10m' }), {
    about: 'how long each of the five workloads is measured',
    default: '3s',
  }),
  // The maximum is 64 because the client library opens at most 64 connections to a node.
  clients: option(count({ min: 1, max: 64 }), {
    about: 'number of concurrent requests',
    default: '16',
  }),
  protocol: option(oneOf<Protocol>(['raft', 'chain']), {
    about: 'how the temporary database is replicated',
    default: 'raft',
  }),
  json: option(flag(), { about: 'print the results as JSON', default: 'false' }),
  ...accessOptions,
};
