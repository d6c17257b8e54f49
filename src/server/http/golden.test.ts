import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import { sessionText } from '../../sqlite/request/session-state.ts';
import { HttpServer } from '../server.ts';
import { type Call, databasesOf, FakeDatabase, nodeOf, replyOf } from './fake-database.suite.ts';
import { RawClient } from './raw-client.suite.ts';
import { PLAIN_OPTIONS } from './server.suite.ts';

/*
 * Each file of testdata/ lists the requests and responses of one connection, in this format:
 *
 *   === title
 *   database: optional behavior of the fake database (see `script`)
 *   the request (the test replaces the * in `Content-Length: *` with the actual length)
 *   ---
 *   -> the calls that the database received
 *   the response, without its Date header
 *
 * To see the response to a new request, leave the part below `---` empty and read the diff.
 * REWRITE=1 records the current responses. Commit them only if you know why they changed.
 */
const TESTDATA = new URL('./testdata/', import.meta.url);

/** A harmless header that makes our fast HTTP parser pass the request to Node's HTTP server. */
const NOT_PLAIN = 'TE: trailers\r\n';

for (const [name, more] of readdirSync(TESTDATA).flatMap((file) => [
  [file, ''] as const,
  [file, NOT_PLAIN] as const,
])) {
  const way = more === '' ? 'with the fast path enabled' : "read by Node's server";
  test(`HttpServer responses match ${name}, ${way}`, async () => {
    const database = new FakeDatabase();
    const server = new HttpServer({ ...PLAIN_OPTIONS, databases: databasesOf(database) });
    await server.listen('127.0.0.1:0');
    await using client = await RawClient.connect(server.address);
    const expected = readFileSync(new URL(name, TESTDATA), 'utf8');
    const blocks = expected.split(/^(?==== )/m);
    let actual = '';
    for (const block of blocks) actual += await converse({ client, database, more }, block);
    await client[Symbol.asyncDispose]();
    await server.stop(1_000);
    if (process.env['REWRITE'] === '1') writeFileSync(new URL(name, TESTDATA), actual);
    else assert.equal(actual, expected);
  });
}

/**
 * Sends the request in `block`, which is one test case of a golden file. Returns the text of the
 * test case with the actual response in place of the expected one.
 */
async function converse(
  { client, database, more }: { client: RawClient; database: FakeDatabase; more: string },
  block: string,
): Promise<string> {
  const [asked = ''] = block.split(/^---\n/m);
  const lines = asked.split('\n').slice(1);
  reset(database);
  while (lines[0]?.startsWith('database: ') === true) {
    script(database, (lines.shift() ?? '').slice('database: '.length));
  }
  const [head = '', ...rest] = lines.join('\n').split('\n\n');
  const body = rest.join('\n\n').replace(/\n$/, '');
  const length = Buffer.byteLength(body);
  const fields = head.trimEnd().replace('Content-Length: *', `Content-Length: ${length}`);
  client.write(`${fields.replaceAll('\n', '\r\n')}\r\nHost: test\r\n${more}\r\n${body}`);
  const answer = await client.answer({ head: head.startsWith('HEAD ') });
  const calls = database.calls.map((call) => `-> ${describe(call)}\n`).join('');
  const shown = answer.replace(/\r\nDate: [^\r]*/, '').replaceAll('\r\n', '\n');
  return `${asked}---\n${calls}${shown}\n`;
}

function reset(database: FakeDatabase): void {
  const fresh = new FakeDatabase();
  database.calls.length = 0;
  database.onData = fresh.onData;
  Object.assign(database, {
    failure: null,
    leaderNode: nodeOf(1),
    ready: fresh.ready,
    compacted: true,
    statusChanges: {},
    checksums: [
      { id: 'n1', clientAddress: '127.0.0.1:4001', hash: 'abc', error: null },
      { id: 'n2', clientAddress: '127.0.0.1:4003', hash: null, error: 'no answer' },
    ],
  });
}

/** Configures the fake database from a directive such as `replies BODY` or `has no leader`. */
function script(database: FakeDatabase, words: string): void {
  const [verb, rest = ''] = words.split(/ (.*)/s);
  if (verb === 'replies') {
    database.onData = () => Promise.resolve(replyOf(markedOf(rest)));
  } else if (verb === 'opens') {
    const [transaction = '', body = ''] = rest.split(/ (.*)/s);
    database.onData = () => Promise.resolve(replyOf(markedOf(body), transaction));
  } else if (verb === 'fails') {
    const [code = '', message = ''] = rest.split(/: (.*)/s);
    database.failure = new QuorliteError(code as ErrorCode, message);
    database.onData = () => Promise.reject(database.failure ?? new Error('never'));
  } else {
    const change = STATES[words];
    assert.ok(change !== undefined, `unknown database directive: ${words}`);
    Object.assign(database, change);
  }
}

/**
 * Expands the placeholders in test data. `␞` becomes the ASCII record separator, which separates
 * statement results. `⏎` becomes a newline.
 */
function markedOf(text: string): string {
  return text.replaceAll('␞', '\u001e').replaceAll('⏎', '\n');
}

const STATES: Readonly<Record<string, Partial<FakeDatabase>>> = {
  'has no leader': {
    leaderNode: null,
    ready: { leader: null, store: true, caughtUp: false },
  },
  'is a follower': { statusChanges: { nodeId: 'n2', role: 'follower' } },
  'is a read replica': { statusChanges: { voter: false } },
  'cannot reach the leader': { leaderNode: nodeOf(1, { reachable: false, error: 'refused' }) },
  'is recovering': { ready: { leader: '127.0.0.1:4001', store: false, caughtUp: false } },
  'has never heard a leader': {
    statusChanges: { role: 'follower', leaderContactAgeMs: Number.POSITIVE_INFINITY },
  },
  'has nothing to compact': { compacted: false },
};

/** Formats a database call, omitting options that have their default value. */
function describe(call: Call): string {
  if (call.kind === 'transfer' || call.kind === 'remove') {
    return `${call.kind} ${call.kind === 'remove' ? call.id : call.to} ${call.timeoutMs}`;
  }
  if (call.kind === 'abandon') return `abandon ${call.transaction}`;
  const { work, ...others } = call.request;
  const session = work.session && sessionText(work.session);
  const { statements, transaction, rows, ...rest } = { ...work, ...others, session };
  const usual: Record<string, unknown> = {
    transaction: false,
    rows: false,
    format: 1,
    timeoutMs: 30_000,
    forward: true,
    ...NO_BOUNDS,
  };
  // The `rows` option (whether to return rows) matters only for writes, so omit it for reads.
  const shown = { transaction, ...(call.kind === 'execute' ? { rows } : {}), ...rest };
  const unusual = Object.entries(shown).filter(([name, value]) => usual[name] !== value);
  const texts = statements.map(({ sql, positional, named, condition }) =>
    [
      JSON.stringify(sql),
      ...positional.map(show),
      ...named.map(([name, value]) => `${name}=${show(value)}`),
      ...(condition === undefined ? [] : [`if ${JSON.stringify(condition)}`]),
    ].join(' '),
  );
  const options = unusual.map(([name, value]) => {
    return `${name}=${typeof value === 'object' ? JSON.stringify(value) : String(value)}`;
  });
  return [call.kind, ...options, texts.join('; ')].join(' ');
}

/** Formats a value. Integers get the suffix `n`, to distinguish them from REAL values. */
function show(value: unknown): string {
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`;
  return typeof value === 'bigint' ? `${value}n` : JSON.stringify(value);
}
