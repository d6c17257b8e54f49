import type { Choices } from '../../programs/sidecar/cluster/choices.ts';
import { SHARDS_MAX } from '../../programs/sidecar/cluster/shards.ts';
import type { Keep } from '../../programs/sidecar/file/layout.ts';
import { option, optional, type OptionTable, withDefault } from '../options/table.ts';
import { count, filePath, flag, oneOf, text, textList } from '../options/value.ts';
import { type SupervisionOptions, supervisionOptions } from '../run-command/options.ts';
import { type ServeOptions, serveOptions } from '../serve/options.ts';

const group = 'Sidecar:';

/** Options of `quorlite sidecar`. */
export interface SidecarOptions extends ServeOptions, SupervisionOptions {
  readonly db: string | null;
  readonly include: readonly string[];
  readonly exclude: readonly string[];
  readonly shards: number;
  readonly sink: string | null;
  readonly transactionRows: number;
  readonly keys: Choices['keys'] | null;
  readonly drops: Choices['drops'] | null;
  readonly cleanup: boolean;
  readonly force: boolean;
}

/** Options of `quorlite sidecar-resume`. */
export interface ResumeOptions {
  readonly db: string | null;
  readonly keep: Keep | null;
  readonly dryRun: boolean;
}

/** Options of `quorlite sidecar-conflicts`. */
export interface ConflictOptions {
  readonly db: string | null;
  readonly json: boolean;
  readonly restore: number | null;
  readonly set: string | null;
  readonly force: boolean;
  readonly dismiss: readonly string[];
}

/** Option definitions for `sidecar`, which include all options of `serve`. */
export const sidecarOptions: OptionTable<SidecarOptions> = {
  db: optional(filePath('file'), { group, about: "the application's SQLite file; required" }),
  include: option(textList('pattern'), {
    group,
    about: 'replicate only these tables; * stands for any text',
    default: '',
  }),
  exclude: option(textList('pattern'), {
    group,
    about: 'do not replicate these tables',
    default: '',
  }),
  shards: option(count({ min: 1, max: SHARDS_MAX }), {
    group,
    about: 'number of shards to spread rows over; transactions stay atomic only with one shard',
    default: '1',
  }),
  sink: optional(text('url'), {
    group,
    about: 'publish row changes to this URL: "nats://…", "http://…", "file:NAME" or "stdout:"',
  }),
  transactionRows: option(count({ min: 5000, max: 10_000_000 }), {
    group,
    about: 'replicate a transaction in parts if it changes more rows than this',
    default: '100000',
  }),
  keys: optional(oneOf(['blocks', 'plain']), {
    group,
    about:
      'whether each node generates AUTOINCREMENT keys in blocks of its own; ' +
      'sets it for the whole cluster. A new cluster has "blocks"',
  }),
  drops: optional(oneOf(['replicate', 'stop']), {
    group,
    about:
      'whether DROP TABLE is replicated, or stops the table; ' +
      'sets it for the whole cluster. A new cluster has "replicate"',
  }),
  cleanup: option(flag(), {
    group,
    about: "remove the sidecar's triggers and tables from the file, and exit",
    default: 'false',
  }),
  force: option(flag(), {
    group,
    about: 'let --cleanup discard unsent changes, and conflicts with their rows',
    default: 'false',
  }),
  ...supervisionOptions,
  ...serveOptions,
  // The sidecar has longer default intervals than `quorlite serve`, to spend less CPU on
  // heartbeats. Elections can take longer as a result. That does not block the application, which
  // writes directly to its local SQLite file.
  electionTimeout: withDefault(serveOptions.electionTimeout, '3s'),
  heartbeat: withDefault(serveOptions.heartbeat, '1s'),
};

/** Option definitions for `sidecar-resume`. */
export const resumeOptions: OptionTable<ResumeOptions> = {
  db: { ...sidecarOptions.db, group: 'Options:' },
  keep: optional(oneOf(['cluster', 'local']), {
    about: "which table definition to keep: the cluster's or the local file's (required)",
  }),
  dryRun: option(flag(), { about: 'only say what would be discarded', default: 'false' }),
};

/** Option definitions for `sidecar-conflicts`. */
export const conflictOptions: OptionTable<ConflictOptions> = {
  db: resumeOptions.db,
  json: option(flag(), { about: 'list each conflict as a line of JSON', default: 'false' }),
  restore: optional(count({ min: 1, max: Number.MAX_SAFE_INTEGER }), {
    about: 'write the values of this conflict back; they are replicated like any write',
  }),
  set: optional(text('json'), {
    about: 'values to restore instead of the conflict\'s, as {"COLUMN": VALUE}',
  }),
  force: option(flag(), {
    about: 'restore a row even if that overwrites another, or undoes a deletion',
    default: 'false',
  }),
  dismiss: option(textList('id'), {
    about: 'delete these conflicts and their rows, or "all"',
    default: '',
  }),
};
