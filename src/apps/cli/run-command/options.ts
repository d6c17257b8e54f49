import { option, optional, type OptionTable } from '../options/table.ts';
import { count, duration, oneOf, textList } from '../options/value.ts';
import { type ServeOptions, serveOptions } from '../serve/options.ts';
import { type LifecycleOptions, lifecycleOptions } from './lifecycle-options.ts';
import { type ProxyOptions, proxyOptions } from './proxy-options.ts';

const group = 'Application:';

/** Options of a node that runs a command. Times are in milliseconds. */
export interface SupervisionOptions {
  readonly cutOff: number;
  readonly stopTimeout: number;
  readonly restarts: number | null;
}

/** Definitions of the options that `run` and `sidecar` share. */
export const supervisionOptions: OptionTable<SupervisionOptions> = {
  cutOff: option(duration({ min: '100ms', max: '24h' }), {
    group,
    about: 'stop the application when its node has had no majority for this long',
    default: '10s',
  }),
  stopTimeout: option(duration({ min: '0', max: '1h' }), {
    group,
    about: 'kill the command if it has not ended this long after SIGTERM or SIGINT',
    default: '10s',
  }),
  restarts: optional(count({ min: 0, max: 1_000_000 }), {
    group,
    about:
      "exit with the command's code after this many restarts in a row " +
      '(default: 3 on a single node, else never)',
  }),
};

/** Options of `quorlite run`. */
export interface RunOptions
  extends ServeOptions, LifecycleOptions, ProxyOptions, SupervisionOptions {
  readonly volume: readonly string[];
  readonly active: 'one' | 'all';
  readonly file: readonly string[];
  readonly exclude: readonly string[];
}

/** Option definitions for `run`, which include all options of `serve`. */
export const runOptions: OptionTable<RunOptions> = {
  volume: option(textList('dir[=name]'), {
    group,
    about: 'replicate this whole folder, for an application in any language; needs Linux and FUSE',
    default: '',
  }),
  active: option(oneOf(['one', 'all']), {
    group,
    about: 'run the command on one node at a time, or on all',
    default: 'one',
  }),
  file: option(textList('path=name'), {
    group,
    about: 'use the database "name" for this file, and not the one with its base name',
    default: '',
  }),
  exclude: option(textList('pattern'), {
    group,
    about: 'keep these paths on each machine, not replicated; * and ** are wildcards',
    default: '',
  }),
  ...lifecycleOptions,
  ...supervisionOptions,
  ...proxyOptions,
  ...serveOptions,
};
