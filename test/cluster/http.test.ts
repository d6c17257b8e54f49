import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PLAIN_OPTIONS } from '../../src/server/http/server.suite.ts';
import { HttpServer } from '../../src/server/server.ts';
import { TestCluster } from './nodes.ts';

/** Sends an HTTP request to a node and returns the status and body. */
async function ask(
  base: string,
  path: string,
  body: string | null = null,
): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(`http://${base}${path}`, {
    ...(body === null ? {} : { method: 'POST', body }),
    headers: { 'content-type': 'application/json' },
  });
  return { status: response.status, text: await response.text() };
}

/** Path, request body and expected response. The requests run in order on one database. */
const EXCHANGES: readonly (readonly [string, string | null, string])[] = [
  [
    '/db/execute',
    '["CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT, pop INT)",' +
      '["INSERT INTO city(name,pop) VALUES(?,?)","Oslo",717710],' +
      '["INSERT INTO city(name,pop) VALUES(:n,:p)",{"n":"Bergen","p":291940}]]',
    '{"results":[{},{"last_insert_id":1,"rows_affected":1},' +
      '{"last_insert_id":2,"rows_affected":1}]}',
  ],
  [
    '/db/query?q=SELECT%20id,name%20FROM%20city',
    null,
    '{"results":[{"columns":["id","name"],"types":["integer","text"],' +
      '"values":[[1,"Oslo"],[2,"Bergen"]]}]}',
  ],
  ['/db/query', null, '{"results":[]}'],
  ['/db/load', 'CREATE TABLE dumped (x);', '{"results":[{}]}'],
  [
    '/db/load',
    'INSERT INTO dumped(rowid) VALUES (9007199254740993); DELETE FROM dumped',
    '{"results":[{"last_insert_id":9007199254740993,"rows_affected":1}]}',
  ],
  [
    '/db/load',
    'CREATE TABLE half (x); INSERT INTO nowhere VALUES (1); SELECT 1;',
    '{"results":[{"error":"no such table: nowhere","line":1}]}',
  ],
  [
    '/db/query?q=SELECT%20name%20FROM%20sqlite_schema',
    null,
    '{"results":[{"columns":["name"],"types":["text"],"values":[["city"],["dumped"]]}]}',
  ],
  [
    '/db/query?level=strong&associative',
    '["SELECT id, name FROM city WHERE id = 1"]',
    '{"results":[{"types":{"id":"integer","name":"text"},"rows":[{"id":1,"name":"Oslo"}]}]}',
  ],
  [
    '/db/execute',
    '["INSERT INTO city(id) VALUES(1)"]',
    '{"results":[{"error":"UNIQUE constraint failed: city.id"}]}',
  ],
  [
    '/db/query',
    '["DELETE FROM city"]',
    '{"results":[{"error":"attempt to change database via query operation"}]}',
  ],
  [
    '/db/request',
    '["INSERT INTO city(name) VALUES(\\"Molde\\")","SELECT count(*) FROM city"]',
    '{"results":[{"last_insert_id":3,"rows_affected":1},' +
      '{"columns":["count(*)"],"types":["integer"],"values":[[3]]}]}',
  ],
  [
    '/db/execute',
    '["INSERT INTO city(name) VALUES(?)"]',
    '{"results":[{"error":"not enough args to execute query: want 1 got 0"}]}',
  ],
];

test('http: a real node returns results in the documented formats', async (t) => {
  await using cluster = await TestCluster.start(1);
  const { databases } = cluster.node(0);
  const server = new HttpServer({ ...PLAIN_OPTIONS, databases });
  await server.listen('127.0.0.1:0');
  t.after(() => server.stop(0));
  const base = server.address;
  for (const [path, body, answer] of EXCHANGES) {
    assert.deepEqual(await ask(base, path, body), { status: 200, text: answer }, path);
  }
  const infinite = await ask(base, '/db/query?q=SELECT%209e999', null);
  assert.equal(infinite.status, 500);
  assert.match(infinite.text, /unsupported value: \+Inf/);
  for (const [body, text] of [
    ['[', 'invalid JSON body'],
    ['{}', 'invalid request'],
    ['[]', 'no statements'],
    ['[1]', 'invalid request'],
  ] as const) {
    const refused = await ask(base, '/db/execute', body);
    assert.equal(refused.status, 400);
    assert.match(refused.text, new RegExp(text));
  }
  // Queued requests are executed together in a batch. A request that leaves a transaction open must
  // not affect the other requests.
  const queued = await Promise.all(
    [
      '["INSERT INTO dumped VALUES (1)"]',
      '["BEGIN", "INSERT INTO dumped VALUES (2)"]',
      '["BEGIN", "INSERT INTO dumped VALUES (3)", "COMMIT"]',
      '["INSERT INTO dumped VALUES (4)"]',
    ].map((body) => ask(base, '/db/execute?queue&wait', body)),
  );
  assert.deepEqual(
    queued.map(({ text }) => /left open/.test(text)),
    [false, true, false, false],
    JSON.stringify(queued),
  );
  const rows = await ask(base, '/db/query?q=SELECT%20x%20FROM%20dumped%20ORDER%20BY%20x');
  assert.match(rows.text, /"values":\[\[1\],\[3\],\[4\]\]/);
  const heap = await ask(base, '/debug/pprof/heap', null);
  assert('snapshot' in (JSON.parse(heap.text) as object));
  await server.stop(1000);
});
