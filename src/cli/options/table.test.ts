import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { parseConfigFile } from './file.ts';
import {
  kebabCase,
  option,
  optional,
  resolveOptions,
  variableName,
  type OptionSources,
  type OptionTable,
} from './table.ts';
import { addressList, duration, filePath, text, userName } from './value.ts';

interface Options {
  readonly electionTimeout: number;
  readonly id: string | null;
  readonly join: readonly string[];
  readonly config: string | null;
}

const table: OptionTable<Options> = {
  electionTimeout: option(duration({ min: '1ms', max: '1m' }), { about: '', default: '1s' }),
  id: optional(text('id'), { about: '' }),
  join: option(addressList(), { about: '', default: '' }),
  config: optional(filePath('file'), { about: '' }),
};

function resolve(sources: Partial<OptionSources>): Options {
  return resolveOptions(table, { flags: {}, env: {}, envPrefix: 'Q_', file: null, ...sources });
}

function refuses(sources: Partial<OptionSources>, message: string): void {
  assert.throws(
    () => resolve(sources),
    (error) => {
      assert.ok(error instanceof QuorliteError);
      assert.equal(error.code, 'configuration');
      assert.equal(error.message, message);
      return true;
    },
  );
}

test('resolveOptions() uses the defaults when nothing is given', () => {
  assert.deepEqual(resolve({}), { electionTimeout: 1000, id: null, join: [], config: null });
});

test('resolveOptions() prefers the flag, then the variable, then the file', () => {
  const flags = { electionTimeout: '1ms' };
  const env = { Q_ELECTION_TIMEOUT: '2ms' };
  const file = parseConfigFile('q.toml', 'election-timeout = "3ms"');
  assert.equal(resolve({ flags, env, file }).electionTimeout, 1);
  assert.equal(resolve({ env, file }).electionTimeout, 2);
  assert.equal(resolve({ file }).electionTimeout, 3);
});

test('resolveOptions() treats an empty variable as unset', () => {
  assert.equal(resolve({ env: { Q_ID: '' } }).id, null);
});

test('resolveOptions() accepts lists in the configuration file', () => {
  const file = parseConfigFile('q.toml', 'id = "n1"\njoin = ["a:1", "b:2"]');
  assert.deepEqual(resolve({ file }).join, ['a:1', 'b:2']);
});

test('resolveOptions() reports where an invalid value came from', () => {
  const reason = 'it must be a duration such as 300ms or 1s';
  refuses({ flags: { electionTimeout: 'soon' } }, `Cannot use --election-timeout soon: ${reason}`);
  refuses({ env: { Q_ELECTION_TIMEOUT: '1' } }, `Cannot use Q_ELECTION_TIMEOUT=1: ${reason}`);
  refuses(
    { file: parseConfigFile('q.toml', '# ours\n\nelection-timeout = 5') },
    `Cannot use election-timeout in q.toml:3: ${reason}`,
  );
  refuses({ flags: { id: '' } }, 'Cannot use --id : it is empty');
});

test('resolveOptions() rejects unknown keys in the configuration file', () => {
  refuses(
    { file: parseConfigFile('q.toml', 'id = "n1"\nelection-timout = "1s"') },
    'Cannot use election-timout in q.toml:2: did you mean election-timeout?',
  );
  refuses(
    { file: parseConfigFile('q.toml', '[replication]\nx = 1') },
    'Cannot use replication in q.toml:1: there is no such option',
  );
  refuses(
    { file: parseConfigFile('q.toml', 'config = "other.toml"') },
    'Cannot use config in q.toml:1: there is no such option',
  );
});

test('resolveOptions() rejects unsupported value types in the configuration file', () => {
  refuses(
    { file: parseConfigFile('q.toml', 'id = {a = 1}') },
    'Cannot use id in q.toml:1: it must be a string, a number or a list of strings',
  );
});

test('parseConfigFile() reports the line number of a syntax error', () => {
  assert.throws(() => parseConfigFile('q.toml', 'id = "n1"\nid = '), {
    message: /^Cannot read the configuration file q\.toml:2: /,
  });
});

test('kebabCase() and variableName() convert option names to flag and variable names', () => {
  assert.equal(kebabCase('httpAdvertise'), 'http-advertise');
  assert.equal(variableName('QUORLITE_', 'httpAdvertise'), 'QUORLITE_HTTP_ADVERTISE');
});

test('resolveOptions() hides secrets in error messages', () => {
  const user = { user: optional(userName(), { about: '' }) };
  const given = { flags: { user: ':s3cret' }, env: {}, envPrefix: 'Q_', file: null };
  const message = 'Cannot use --user …: it must be name:password, or a name';
  assert.throws(() => resolveOptions(user, given), { message });
  assert.throws(() => resolveOptions(user, { ...given, flags: {}, env: { Q_USER: ':s3cret' } }), {
    message: 'Cannot use Q_USER=…: it must be name:password, or a name',
  });
});
