/** The options and variables that `init` gives to all machines. */

import { randomBytes } from 'node:crypto';

import { parse } from 'smol-toml';

import { parseVariables } from '../../application/launch/profile/variables-file.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { readConfigFile } from '../options/file.ts';
import { kebabCase, resolveOptions } from '../options/table.ts';
import { runOptions } from '../run-command/options.ts';
import { serveOptions } from '../serve/options.ts';
import { configurationOf } from './configuration.ts';
import { type ClusterRecord, usesChart } from './folder.ts';
import { initError, type InitRequest } from './layout.ts';

/** Only some machines have these options, or they contradict one that `init` writes. */
const RESERVED = ['id', 'http-advertise', 'peer-advertise', 'cluster-secret'];

const ARCHIVE_KEYS = ['archive', 'archive-key'];

/**
 * Returns `record` with the options and variables of the request.
 *
 * @throws {QuorliteError} `configuration` for an unknown, malformed or reserved option
 */
export function withCommonOptions(record: ClusterRecord, request: InitRequest): ClusterRecord {
  const kept = Object.entries(record.options).filter(
    ([key]) => request.options === null || (record.keepsArchive && ARCHIVE_KEYS.includes(key)),
  );
  const given = request.options === null ? {} : readOptions(record, request.options);
  if (request.archive !== null && 'archive' in given)
    throw initError('the file of --options sets archive too. Give only one');
  const changed = {
    ...record,
    options: { ...Object.fromEntries(kept), ...given },
    variables: { ...record.variables, ...Object.fromEntries(request.passEnv.map(variableOf)) },
    appEnv: request.appEnv === null ? record.appEnv : readAppEnv(record, request.appEnv),
  };
  const twice = ownKeysOf(record).find((key) => key in changed.options);
  if (twice !== undefined)
    throw initError(`init now sets ${twice} itself. Add --options with a file that lacks it`);
  return withArchive(changed, request);
}

/** Only a first archive gets a new key, because an existing one could not be read with that. */
function withArchive(record: ClusterRecord, { archive, restore }: InitRequest): ClusterRecord {
  if (archive === null) return record;
  if (/\p{Cc}|%[01][\da-f]/iu.test(archive)) throw initError('--archive has a control character');
  openStore(archive, AbortSignal.abort(), {});
  const isKnown = [...ARCHIVE_KEYS, 'restore-from'].some((key) => key in record.options);
  const isFirst = !restore && !isKnown && !('QUORLITE_ARCHIVE_KEY' in record.variables);
  const key = isFirst && { 'archive-key': randomBytes(32).toString('hex') };
  return { ...record, keepsArchive: true, options: { ...record.options, archive, ...key } };
}

function readOptions(record: ClusterRecord, path: string): ClusterRecord['options'] {
  const file = readConfigFile(path);
  const table = record.layout.application === null ? serveOptions : runOptions;
  resolveOptions(table, { flags: {}, env: {}, envPrefix: '', file });
  const own = ownKeysOf(record);
  const entries = Object.keys(table).flatMap((name) => file.get(kebabCase(name)) ?? []);
  for (const { key, place } of entries) {
    const edited =
      record.kubernetes === undefined ? "each machine's quorlite.toml" : 'the manifest';
    const remedy = `Remove it from ${place}${usesChart(record) ? '' : `, and edit ${edited}`}`;
    if (usesChart(record) && (key === 'archive' || key === 'restore-from'))
      throw initError(`the chart has the values archive and restoreFrom. ${remedy}`);
    if (own.includes(key) || RESERVED.includes(key))
      throw initError(`init sets ${key} itself. ${remedy}`);
    if (key === 'restore-at')
      throw initError(`${key} would apply to every later restore. ${remedy}`);
  }
  return Object.fromEntries(entries.map(({ key, text }) => [key, text]));
}

function ownKeysOf(record: ClusterRecord): readonly string[] {
  const bare = { ...record, options: {} };
  const machines = usesChart(record) ? [{ id: '', host: '0.0.0.0' }] : record.machines;
  return machines.flatMap((one) =>
    Object.keys(parse(configurationOf(bare, one, { isFounder: true }))),
  );
}

function variableOf(name: string): readonly [name: string, value: string] {
  if (!/^[a-z_]\w*$/i.test(name))
    throw initError('--pass-env takes only names, because all users can read a command line');
  const value = process.env[name] ?? '';
  if (value === '' || /\p{Cc}/u.test(value))
    throw initError(`--pass-env ${name}: export that variable, with one line of text`);
  return [name, value];
}

function readAppEnv({ layout }: ClusterRecord, path: string): string {
  if (layout.appUser === null)
    throw initError('--app-env needs a cluster with --app-user. Otherwise use --pass-env');
  try {
    const text = readSettingsFile(path);
    parseVariables(text);
    return text;
  } catch (error) {
    throw initError(`--app-env ${path}: ${messageOf(error)}`);
  }
}
