// Tier: long

/** Runs every `@example` in the library's doc comments on a three-node cluster. */

import assert from 'node:assert/strict';
import { createHash, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import * as quorlite from '../../src/index.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import * as client from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const FOLDERS = ['src/sdk/api', 'src/sdk/libsql', 'src/node', 'src/sdk/remote'];

/** A token valid on every node. Clients need it once an example has created users. */
const TOKEN = 'secret';

const TABLE = `
  DROP TABLE IF EXISTS city;
  CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT, country TEXT, population INTEGER);
  INSERT INTO city (name) VALUES ('Oslo')`;

interface Example {
  /** The example's location, such as `src/sdk/api/queries.ts:50`. */
  readonly place: string;
  readonly code: string;
}

/** The variables available to examples: two nodes and the package's exports. */
type Context = typeof quorlite & {
  readonly connect: typeof client.connect;
  readonly db: quorlite.Quorlite;
  readonly other: quorlite.Quorlite;
  readonly toLibsql: typeof toLibsql;
};

/** Connects to the test cluster, ignoring the addresses in the example. */
const connect: typeof client.connect = (options) =>
  client.connect({ token: TOKEN, ...options, nodes: cluster.urls });

const directory = mkdtempSync(join(tmpdir(), 'quorlite-examples-'));
const auth = join(directory, 'users.json');
let cluster: LibraryCluster;
before(async () => {
  const hash = createHash('sha256').update(TOKEN).digest('hex');
  const root = { username: 'root', perms: ['all'], tokens: [{ name: 'tests', hash }] };
  writeFileSync(auth, JSON.stringify([root]));
  const jwtKey = join(directory, 'jwt.pem');
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(jwtKey, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  cluster = await LibraryCluster.start(3, { auth, jwtKey, secret: 'examples' });
  process.chdir(cluster.root);
});
after(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

const examples = FOLDERS.flatMap((folder) =>
  readdirSync(folder)
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => examplesOf(join(folder, file))),
);

test('examples are found in the sources', () => {
  assert(examples.length > 10, `${examples.length}`);
});

/** Whether an example needs an embedded node, and so cannot run on a remote client. */
const isLocal = ({ place }: Example): boolean => place.startsWith('src/node');

for (const [{ place, code }, isRemote] of examples.flatMap((example) => [
  [example, false] as const,
  ...(isLocal(example) ? [] : [[example, true] as const]),
])) {
  test(`the example at ${place} runs${isRemote ? ' on a client' : ''}`, async () => {
    await using remote = connect({ nodes: [] });
    const [db, other] = isRemote ? [remote, remote] : [cluster.node(0), cluster.node(1)];
    const context: Context = { ...quorlite, connect, db, other, toLibsql };
    await context.db.execute(TABLE);
    await prepare(context.db);
    const file = join(cluster.root, `${place.replaceAll(/\W/g, '-')}.ts`);
    const names = [...Object.keys(context), 'onlyLarge', 'folder', 'signal'].join(', ');
    writeFileSync(file, `export async function run({ ${names} }) {\n{\n${code}\n}\n}\n`);
    const { run } = (await import(file)) as { run: (context: object) => Promise<void> };
    const folder = mkdtempSync(join(cluster.root, 'example-'));
    // This signal stops the examples that subscribe to changes.
    const signal = AbortSignal.timeout(500);
    await run({ ...context, onlyLarge: true, folder, signal });
  });
}

/** Resets the cluster for an example: no users, and only `main` and an empty `shop` database. */
async function prepare({ databases, users }: quorlite.Quorlite): Promise<void> {
  for (const { username } of await users.list()) await users.remove(username);
  for (const { name } of await databases.list()) if (name !== 'main') await databases.drop(name);
  await databases.create('shop');
  await databases.configure('main', { changes: true });
}

function examplesOf(path: string): Example[] {
  const text = readFileSync(path, 'utf8');
  return [...text.matchAll(/^ *\* @example\n((?: *\*(?: .*)?\n)+)/gm)].map((match) => ({
    place: `${path}:${text.slice(0, match.index).split('\n').length}`,
    code: (match[1] ?? '').replaceAll(/^ *\* ?/gm, ''),
  }));
}
