import { constants } from 'node:os';

import { option, optional, type OptionTable } from '../options/table.ts';
import {
  filePath,
  count,
  duration,
  oneOf,
  text as anyText,
  textList,
  ValueError,
  type ValueType,
} from '../options/value.ts';
import { type RunSettingOptions, runSettingOptions } from '../options/volume-settings.ts';
import { type ServeOptions, serveOptions } from '../serve/options.ts';
import { type LifecycleOptions, lifecycleOptions } from './lifecycle-options.ts';
import { type ProxyOptions, proxyOptions } from './proxy-options.ts';

const group = 'Application:';

const STOP_SIGNALS = [
  'SIGTERM',
  'SIGINT',
  'SIGQUIT',
  'SIGHUP',
  'SIGUSR1',
  'SIGUSR2',
  'SIGWINCH',
  'SIGKILL',
] as const;

const STOP_SIGNAL: ValueType<NodeJS.Signals> = {
  placeholder: 'signal',
  limit: '',
  parse(text) {
    const given = text.toUpperCase();
    const signal = STOP_SIGNALS.find((name) =>
      [name, name.slice(3), String(constants.signals[name])].includes(given),
    );
    if (signal !== undefined) return signal;
    throw new ValueError(`expected one of ${STOP_SIGNALS.join(', ')}`);
  },
};

const RELOAD_SIGNAL: ValueType<NodeJS.Signals | 'none'> = {
  ...STOP_SIGNAL,
  parse: (text) => (text === 'none' ? text : STOP_SIGNAL.parse(text)),
};

const HOSTNAME: ValueType<string> = {
  placeholder: 'name',
  limit: '',
  parse(text) {
    const isLabel = (label: string): boolean => /^[a-z\d](?:[a-z\d-]*[a-z\d])?$/i.test(label);
    if (text.length <= 64 && text.split('.').every(isLabel)) return text;
    throw new ValueError('expected a host name of at most 64 letters, digits, "-" and "."');
  },
};

/** Options of a node that runs a command. Times are in milliseconds. */
export interface SupervisionOptions {
  readonly cutOff: number | null;
  readonly stopTimeout: number;
  readonly stopSignal: NodeJS.Signals | null;
  readonly reloadSignal: NodeJS.Signals | 'none' | null;
  readonly restarts: number | null;
}

/** Definitions of the options that `run` and `sidecar` share. */
export const supervisionOptions: OptionTable<SupervisionOptions> = {
  cutOff: optional(duration({ min: '100ms', max: '24h' }), {
    group,
    about:
      'stop the application when its node has had no majority for this long ' +
      '(default: 10s, or three election timeouts if that is longer)',
  }),
  stopTimeout: option(duration({ min: '0', max: '1h' }), {
    group,
    about: 'kill the command if it has not ended this long after its stop signal',
    default: '10s',
  }),
  stopSignal: optional(STOP_SIGNAL, {
    group,
    about: 'the signal that asks the command to end, such as SIGINT (default: SIGTERM)',
  }),
  reloadSignal: optional(RELOAD_SIGNAL, {
    group,
    about:
      'the signal for the command when the node gets SIGHUP, or none ' +
      '(default: SIGHUP; none under run --run-as or --app-env)',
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
  extends ServeOptions, LifecycleOptions, ProxyOptions, SupervisionOptions, RunSettingOptions {
  readonly volume: readonly string[];
  readonly active: 'one' | 'all';
  readonly file: readonly string[];
  readonly runAs: string | null;
  readonly appEnv: string | null;
  readonly hostname: string | null;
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
  ...runSettingOptions,
  runAs: optional(anyText('user[:group]'), {
    group,
    about: "run the command and its jobs as this user, without the node's variables; needs root",
  }),
  appEnv: optional(filePath('file'), {
    group,
    about: "give them the NAME=value lines of this file, instead of the node's variables",
    ownFile: { what: 'the file of variables' },
  }),
  hostname: optional(HOSTNAME, {
    group,
    about: 'the host name that the application sees on every machine; needs --volume',
  }),
  ...lifecycleOptions,
  ...supervisionOptions,
  ...proxyOptions,
  ...serveOptions,
};
