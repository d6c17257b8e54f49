// Measures vector search through a node, beside sqlite-vec's scan in native SQLite. FILE comes from
// embed.mjs. Its first ROWS vectors are stored; if it has too few, they repeat with turned signs.
//   npm install --no-save sqlite-vec && node bench/vectors/search.mjs FILE ROWS [OVERSAMPLE]

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { DatabaseSync } from 'node:sqlite';

import { open } from '../../src/index.ts';

const [file, rows, oversample = '20'] = process.argv.slice(2);
const [DIMENSIONS, QUERIES] = [384, 100];
const numbers = new Float32Array(new Uint8Array(readFileSync(file)).buffer);
const all = Array.from({ length: numbers.length / DIMENSIONS }, (_, at) =>
  numbers.slice(at * DIMENSIONS, (at + 1) * DIMENSIONS),
);
const stride = Math.floor(all.length / QUERIES);
const queries = all.filter((_, at) => at % stride === 0).map((one) => new Uint8Array(one.buffer));
const stored = all.filter((_, at) => at % stride !== 0);

const directory = mkdtempSync(`${tmpdir()}/quorlite-vectors-`);
const native = new DatabaseSync(`${directory}/native.db`, { allowExtension: true });
createRequire(import.meta.url)('sqlite-vec').load(native);
native.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, e F32_BLOB(384)); BEGIN');
const insert = native.prepare('INSERT INTO t (e) VALUES (?)');
for (let at = 0; at < Number(rows); at++) {
  const copy = Math.floor(at / stored.length);
  const sign = (i) => (Math.imul(copy * (i + 1), 0x9e3779b1) < 0 ? -1 : 1);
  insert.run(stored[at % stored.length].map((element, i) => element * sign(i)));
}
native.exec('COMMIT');

const node = await open({ directory: `${directory}/node`, writeTimeoutMs: 600_000 });
await node.databases.load('v', `${directory}/native.db`);
await node.databases.configure('v', { statementTimeoutMs: 600_000 });
const db = node.database('v');
await db.execute('CREATE INDEX exact ON t (libsql_vector_idx(e))');
await db.execute(
  `CREATE INDEX quick ON t (libsql_vector_idx(e, 'prefilter=1bit', 'oversample=${oversample}'))`,
);
const scan = native.prepare('SELECT id FROM t ORDER BY vec_distance_cosine(e, ?) LIMIT 10');
const ways = {
  'sqlite-vec': (query) => scan.all(query),
  exact: (query) => db.query("SELECT id FROM vector_top_k('exact', ?, 10)", [query]),
  prefilter: (query) => db.query("SELECT id FROM vector_top_k('quick', ?, 10)", [query]),
};
const results = Object.keys(ways).map((name) => ({ name, times: [], found: 0 }));
const rounds = queries.slice(0, Math.max(7, Math.min(QUERIES, 1e6 / Number(rows))));
for (const query of rounds) {
  let expected;
  for (const result of results) {
    const before = process.cpuUsage();
    const ids = (await ways[result.name](query)).map(({ id }) => id);
    const { user, system } = process.cpuUsage(before);
    result.times.push((user + system) / 1000);
    expected ??= ids;
    result.found += ids.filter((id) => expected.includes(id)).length;
  }
}
for (const { name, times, found } of results) {
  const median = times.toSorted((left, right) => left - right)[times.length >> 1].toFixed(1);
  const recall = (found / rounds.length / 10).toFixed(3);
  console.log(`${name}: ${median} ms of CPU, recall ${recall} in ${rounds.length} queries`);
}
await node.close();
rmSync(directory, { recursive: true });
