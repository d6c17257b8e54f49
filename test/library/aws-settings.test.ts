// Tier: long

// Requests are caught before they connect, so these tests compare AWS's hosts as text.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, mock, test } from 'node:test';

import { openStore } from '../../src/cluster/archive/open-store.ts';
import { openBackupStore } from '../../src/cluster/backups/open-store.ts';
import { readRestorePlan } from '../../src/cluster/backups/plan.ts';

const CONFIG = `
[default]
region = eu-west-1
[profile other]
region = fr-par
endpoint_url = https://s3.other.test
[profile by-service]
endpoint_url = https://all.test
services = mine
[services mine]
s3 =
  endpoint_url = https://s3.mine.test
[profile nested]
s3 =
  endpoint_url = https://s3.nested.test
[profile china]
region = cn-north-1
[profile ignoring]
endpoint_url = https://s3.other.test
ignore_configured_endpoint_urls = true
[profile malformed]
endpoint_url = ftp://s3.other.test
[profile dangling]
services = missing
`;
const KEYS = { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' };

const folder = mkdtempSync(join(tmpdir(), 'quorlite-aws-'));
after(() => rmSync(folder, { recursive: true }));
const profiles = ['default', ...[...CONFIG.matchAll(/profile (.*)\]/g)].map(([, name]) => name)];
const credentials = profiles.map(
  (name) => `[${name}]\naws_access_key_id = ${name}\naws_secret_access_key = s\n`,
);
const FILES = {
  AWS_CONFIG_FILE: file('config', CONFIG),
  AWS_SHARED_CREDENTIALS_FILE: file('credentials', credentials.join('')),
  AWS_EC2_METADATA_DISABLED: 'true',
};

for (const module of [http, https]) {
  mock.method(module, 'request', (url: URL, { headers }: { headers: Record<string, string> }) => {
    const [, key, region] = /=([\w-]+)\/\d+\/([\w-]+)/.exec(headers['authorization'] ?? '') ?? [];
    // The client does not repeat a request with this code.
    throw Object.assign(new Error(`${new URL(url).host} ${region} ${key}`), {
      code: 'ERR_INVALID',
    });
  });
}
syncBuiltinESMExports();

test('the archive takes region and endpoint from its URL, a variable, or the profile', async () => {
  const cases: readonly (readonly [string, object, string])[] = [
    ['', {}, 'b.s3.eu-west-1.amazonaws.com eu-west-1 default'],
    ['', KEYS, 'b.s3.eu-west-1.amazonaws.com eu-west-1 variable'],
    ['', { AWS_PROFILE: 'other' }, 'b.s3.other.test fr-par other'],
    ['', { AWS_PROFILE: 'by-service' }, 'b.s3.mine.test us-east-1 by-service'],
    ['', { AWS_PROFILE: 'nested' }, 'b.s3.nested.test us-east-1 nested'],
    ['', { AWS_PROFILE: 'ignoring' }, 'b.s3.us-east-1.amazonaws.com us-east-1 ignoring'],
    ['', { AWS_PROFILE: 'other', AWS_REGION: 'nl-ams' }, 'b.s3.other.test nl-ams other'],
    ['', { AWS_PROFILE: 'other', AWS_ENDPOINT_URL: 'http://v.test' }, 'b.v.test fr-par other'],
    ['?endpoint=u.test', { AWS_PROFILE: 'other', AWS_ENDPOINT_URL: 'v' }, 'b.u.test fr-par other'],
    ['?region=r', { AWS_PROFILE: 'other', AWS_REGION: 'nl-ams' }, 'b.s3.other.test r other'],
  ];
  for (const [query, variables, sent] of cases) assert.equal(await archive(query, variables), sent);
});

test('backups take them as the archive does, unless their file has its own keys', async () => {
  assert.equal(await backup({}, { AWS_PROFILE: 'other' }), 'b.s3.other.test fr-par other');
  assert.equal(await backup({ region: 'r' }, { AWS_PROFILE: 'other' }), 'b.s3.other.test r other');
  const variables = { ...KEYS, AWS_REGION: 'r', AWS_ENDPOINT_URL_S3: 'https://v.test' };
  assert.equal(await backup({}, variables), 'b.v.test r variable');
  assert.equal(
    await backup({ access_key_id: 'file', secret_access_key: 's' }, variables),
    'b.s3.us-east-1.amazonaws.com us-east-1 file',
  );
});

test("the default host is in the domain of the region's partition", async () => {
  const china = 'b.s3.cn-north-1.amazonaws.com.cn cn-north-1';
  assert.equal(await archive('', { AWS_PROFILE: 'china' }), `${china} china`);
  assert.equal(await archive('?region=cn-north-1', KEYS), `${china} variable`);
  const own = { access_key_id: 'file', secret_access_key: 's' };
  assert.equal(await backup({ ...own, region: 'cn-north-1' }, {}), `${china} file`);
  assert.match(await archive('?region=eusc-de-east-1', KEYS), /^b.s3.eusc-de-east-1.amazonaws.eu /);
  assert.match(await archive('?region=us-gov-west-1', KEYS), /^b.s3.us-gov-west-1.amazonaws.com /);
});

test('a profile or a region that cannot be used is refused, and nothing is sent', async () => {
  assert.match(await archive('', { AWS_PROFILE: 'malformed' }), /profile malformed.*such as https/);
  assert.match(await archive('', { AWS_PROFILE: 'dangling' }), /\[services missing\]/);
  assert.match(await archive('?region=a.test/', KEYS), /region "a.test\/".*such as eu-west-1/);
});

function file(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

function archive(query: string, variables: object): Promise<string> {
  return sentBy(variables, (signal) => openStore(`s3://b${query}`, signal).get('object'));
}

function backup(more: object, variables: object): Promise<string> {
  const settings = { version: 1, type: 's3', sub: { bucket: 'b', path: 'object', ...more } };
  return sentBy(variables, (signal) => {
    const plan = readRestorePlan(file('restore.json', JSON.stringify(settings)), process.env);
    return openBackupStore(plan.place, signal).get('object');
  });
}

/** Returns the host, the region and the key of a request, or the reason why none was made. */
async function sentBy(
  variables: object,
  request: (signal: AbortSignal) => Promise<unknown>,
): Promise<string> {
  for (const name of Object.keys(process.env))
    if (/proxy|^AWS_/i.test(name)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, FILES, variables);
  try {
    await request(new AbortController().signal);
  } catch (error) {
    return (error as Error).message;
  }
  return assert.fail('the request has succeeded');
}
