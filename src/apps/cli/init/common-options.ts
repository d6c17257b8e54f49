/** The options that `init --options` gives to all machines. */

import { parse } from 'smol-toml';

import { readConfigFile } from '../options/file.ts';
import { kebabCase, resolveOptions } from '../options/table.ts';
import { runOptions } from '../run-command/options.ts';
import { serveOptions } from '../serve/options.ts';
import { configurationOf } from './configuration.ts';
import type { ClusterRecord } from './folder.ts';
import { initError } from './layout.ts';

/** Only some machines have these options, or they contradict one that `init` writes. */
const RESERVED = ['http-advertise', 'peer-advertise', 'cluster-secret'];

/**
 * Returns `record` with the options of the file at `path` in place of its own, if there is a path.
 *
 * @throws {QuorliteError} `configuration` for an unknown, malformed or reserved option
 */
export function withCommonOptions(record: ClusterRecord, path: string | null): ClusterRecord {
  if (path === null) return record;
  const file = readConfigFile(path);
  const table = record.layout.application === null ? serveOptions : runOptions;
  resolveOptions(table, { flags: {}, env: {}, envPrefix: '', file });
  const bare = { ...record, options: {} };
  const own = record.machines.flatMap((one) =>
    Object.keys(parse(configurationOf(bare, one, { isFounder: true }))),
  );
  const entries = Object.keys(table).flatMap((name) => file.get(kebabCase(name)) ?? []);
  for (const { key, place } of entries) {
    const remedy = `Remove it from ${place}, and edit each machine's quorlite.toml`;
    if (own.includes(key) || RESERVED.includes(key))
      throw initError(`init sets ${key} itself. ${remedy}`);
    if (key === 'restore-at')
      throw initError(`${key} would apply to every later restore. ${remedy}`);
  }
  return { ...record, options: Object.fromEntries(entries.map(({ key, text }) => [key, text])) };
}
