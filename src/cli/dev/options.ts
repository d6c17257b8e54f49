import type { Protocol } from '../../base/pure/chain-policy.ts';
import { localElectionTimeout, LOG_LEVELS, type LogLevel, NODES_MAX } from '../options.ts';
import { option, optional, type OptionTable } from '../options/table.ts';
import { count, filePath, oneOf } from '../options/value.ts';
import { devSettingOptions, type DevSettings } from '../options/volume-settings.ts';
import { type RunOptions, runOptions } from '../run-command/options.ts';

const group = 'Application:';

/** Where a cluster without an application keeps its data. */
export const DEFAULT_DATA = './quorlite-dev';

/** Options of `quorlite dev`. */
export interface DevOptions extends Pick<RunOptions, 'volume' | 'proxy' | 'health'>, DevSettings {
  readonly options: string | null;
  readonly nodes: number;
  readonly data: string | null;
  readonly protocol: Protocol | null;
  readonly httpBase: number;
  readonly electionTimeout: number | null;
  readonly logLevel: LogLevel;
}

/** Option definitions for `dev`. */
export const devOptions: OptionTable<DevOptions> = {
  volume: {
    ...runOptions.volume,
    about: "the application's folder; the nodes work on a copy. Needs Linux and FUSE",
  },
  proxy: {
    ...runOptions.proxy,
    group,
    about: 'pass TCP from "listen" to the application at "target", also through a failover',
  },
  health: runOptions.health,
  ...devSettingOptions,
  options: optional(filePath('file'), {
    group,
    about: 'TOML file with further options of quorlite run',
    ownFile: { what: 'the configuration' },
  }),
  nodes: option(count({ min: 1, max: NODES_MAX }), { about: 'number of nodes', default: '3' }),
  data: optional(filePath('directory'), {
    about:
      `data directory, kept between runs (default: ${DEFAULT_DATA}; ` +
      'with --volume, a temporary one)',
    ownFile: { what: 'the data directory' },
  }),
  protocol: optional(oneOf(['raft', 'chain']), {
    about: 'replication protocol of database "main" (default: same as the last run, else raft)',
  }),
  httpBase: option(count({ min: 1, max: 65_000 }), {
    about: 'HTTP port of the first node; each node uses two consecutive ports',
    default: '4001',
  }),
  electionTimeout: localElectionTimeout,
  logLevel: option(oneOf(LOG_LEVELS), { about: 'log level of the nodes', default: 'warn' }),
};
