import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';

import type { Environment } from '../../base/pure/fields.ts';
import { readBackupPlan, readRestorePlan } from './plan.ts';

const FOLDER = mkdtempSync(path.join(tmpdir(), 'quorlite-plan-'));
const FILE = path.join(FOLDER, 'plan.json');
const BUCKET = {
  access_key_id: '$KEY',
  secret_access_key: '${SECRET}',
  bucket: 'b',
  path: '/a/db',
};
const BACKUP = { version: 1, type: 's3', interval: '1h30m', sub: BUCKET };

after(() => {
  rmSync(FOLDER, { recursive: true });
});

function read<T>(reader: (file: string, environment: Environment) => T, fields: object): T {
  writeFileSync(FILE, JSON.stringify(fields));
  return reader(FILE, { KEY: 'k', SECRET: 's"$x', EMPTY: '' });
}

test('readBackupPlan() reads the rqlite format and expands environment variables', () => {
  const { place, ...plan } = read(readBackupPlan, BACKUP);
  assert.deepEqual(plan, {
    name: 'a/db',
    intervalMs: 5_400_000,
    vacuum: false,
    compress: true,
    timestamp: false,
    databases: null,
  });
  assert.deepEqual(place, {
    type: 's3',
    accessKeyId: 'k',
    sessionToken: '',
    secretAccessKey: 's"$x',
    endpoint: new URL('https://s3.us-east-1.amazonaws.com'),
    region: 'us-east-1',
    bucket: 'b',
    forcePathStyle: false,
  });
});

test('readRestorePlan() defaults to a timeout of 30 s', () => {
  const fields = { type: 'file', sub: { dir: 'd', name: 'n' } };
  const place = { type: 'file', directory: 'd' };
  const plan = { place, name: 'n', timeoutMs: 30_000, continueOnFailure: false };
  assert.deepEqual(read(readRestorePlan, fields), plan);
});

test('readBackupPlan() says which field is wrong, and what it must be', () => {
  const cases: readonly (readonly [object, string])[] = [
    [{ version: 2 }, 'version: it must be 1'],
    [{ type: 'ftp' }, 'type: it must be s3 or file'],
    [{ interval: 'often' }, 'interval: it must be a duration such as 30s, 5m or 1h30m'],
    [{ vacuum: 'yes' }, 'vacuum: it must be true or false'],
    [{ databases: [] }, 'databases: it must be a list of strings, such as ["main"]'],
    [{ sub: { ...BUCKET, bucket: '$NO' } }, 'sub.bucket: the environment variable NO is not set'],
    [{ sub: { ...BUCKET, bucket: '$EMPTY' } }, 'sub.bucket: it is missing'],
    [{ sub: { ...BUCKET, endpoint: 'a b' } }, 'sub.endpoint: it must be an address such as'],
    [{ type: 'gcs' }, 'type: Google Cloud Storage is supported only through its S3 API'],
    [
      { nocompress: true },
      'nocompress: there is no such field; valid fields are version, type, sub,',
    ],
  ];
  for (const [change, reason] of cases) {
    assert.throws(
      () => read(readBackupPlan, { ...BACKUP, ...change }),
      (error: Error) => error.message.startsWith(`Cannot use ${FILE} because of field ${reason}`),
      reason,
    );
  }
});
