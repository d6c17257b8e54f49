import { Randomness, type Draw, STREAM } from '../../sim/common/random.ts';
import { type ApiRequest, dataRequest, type Statement } from './request.ts';
import { oddReadOf, oddWriteOf, type Place, readOf, writeOf } from './sql.ts';
import { type Schema, schemaOf } from './tables.ts';
import { literalOf, parameterOf } from './values.ts';

const JSON_TYPE = 'application/json';

const FLAGS = ['timings', 'pretty', 'transaction', 'associative', 'blob_array', 'redirect'];
const VALUES: Readonly<Record<string, readonly string[]>> = {
  level: ['none', 'weak', 'strong', 'linearizable', 'auto', 'STRONG', 'wrong', ''],
  timeout: ['30s', '1m', '1h30m', '0', '5', 'soon', '-1s', ''],
  db_timeout: ['10s', '0', '1.5s', '7', 'x'],
  freshness: ['1s', '0s', '5', 'fresh'],
  freshness_strict: [''],
  linearizable_timeout: ['5s', 'x'],
  retries: ['0', '2', 'two'],
  raft_index: [''],
};

const MALFORMED = [
  '',
  ' ',
  '[',
  '[]',
  '{}',
  'null',
  '1',
  '"SELECT 1"',
  '[[]]',
  '[1]',
  '[[1]]',
  '[null]',
  '[{"a":1}]',
  '["SELECT 1"',
  '["SELECT 1"] x',
  '["SELECT 1",]',
  "['SELECT 1']",
  '[["SELECT ?",{"a":{"b":1}}]]',
  '[["SELECT :a",{"a":[1,2]}]]',
  '[["SELECT ?",1e999]]',
  '["SELECT 1",["SELECT 2",[]],3]',
  '[["SELECT ?","\\ud800"]]',
];

/**
 * Generates a random sequence of requests, determined by `seed` and the sequence's `number`. The
 * sequence must be run on an empty database.
 */
export function* conversationOf(seed: number, number: number): Generator<ApiRequest> {
  const draw = new Randomness(seed).stream(STREAM.client, number);
  const schema = schemaOf(draw);
  yield dataRequest(
    '/db/execute',
    schema.statements.map((sql) => ({ sql, parameters: [] })),
  );
  const count = draw.between(15, 40);
  for (let at = 0; at < count; at++) {
    const request = requestOf(draw, schema);
    yield request;
    // rqlite leaves the transaction open if a statement fails, so follow up with a ROLLBACK.
    if (request.statements.some(({ sql }) => /^(?:BEGIN|SAVEPOINT)/.test(sql))) {
      yield dataRequest('/db/execute', [{ sql: 'ROLLBACK', parameters: [] }]);
    }
  }
}

function requestOf(draw: Draw, schema: Schema): ApiRequest {
  if (draw.percent(8)) return otherRequest(draw);
  const kind = draw.pick(['execute', 'execute', 'query', 'query', 'request'] as const);
  const query = queryOf(draw);
  if (draw.percent(4)) return malformedRequest(draw, kind, query);
  const make = (place: Place): string =>
    draw.percent(kind === 'execute' ? 92 : kind === 'query' ? 4 : 50)
      ? writeOf(draw, schema, place)
      : readOf(draw, schema, place);
  const literal = (): string => literalOf(draw);
  const oddTextOf = kind === 'execute' ? oddWriteOf : oddReadOf;
  const oddText = (): string => oddTextOf(draw, () => make(literal));
  if (draw.percent(kind === 'query' ? 25 : kind === 'execute' ? 2 : 0)) {
    const sql = draw.percent(30) ? oddText() : make(literal);
    return kind === 'query' && draw.percent(95)
      ? getRequest(query, sql)
      : textRequest(kind, query, sql);
  }
  const statements = Array.from({ length: draw.pick([1, 1, 1, 2, 3, 5]) }, () =>
    draw.percent(12) ? { sql: oddText(), parameters: [] } : statementOf(draw, make),
  );
  return dataRequest(targetOf(`/db/${kind}`, query), statements);
}

/**
 * Generates a statement with literals or parameters. Sometimes it deliberately has one parameter
 * value too many or too few.
 */
function statementOf(draw: Draw, make: (place: Place) => string): Statement {
  if (draw.percent(40)) return { sql: make(() => literalOf(draw)), parameters: [] };
  const named = new Map<string, string>();
  const positional: string[] = [];
  const namedPercent = draw.percent(5) ? 50 : draw.pick([0, 100]);
  const sql = make(() => {
    if (draw.percent(30)) return literalOf(draw);
    if (!draw.percent(namedPercent)) {
      positional.push(parameterOf(draw));
      return '?';
    }
    const name = `p${named.size}`;
    named.set(name, parameterOf(draw));
    return `${draw.pick([':', '@', '$'])}${name}`;
  });
  if (draw.percent(4)) positional.pop();
  if (draw.percent(4)) positional.push('1');
  const members = [...named].map(([name, value]) => `${JSON.stringify(name)}:${value}`);
  if (members.length > 0 && draw.percent(5)) members.pop();
  const object = named.size > 0 ? [`{${members.join(',')}}`] : [];
  return { sql, parameters: [...positional, ...object] };
}

function queryOf(draw: Draw): string {
  const parts = FLAGS.filter(() => draw.percent(12));
  for (const [name, values] of Object.entries(VALUES)) {
    if (draw.percent(name === 'level' ? 30 : 3)) parts.push(`${name}=${draw.pick(values)}`);
  }
  if (draw.percent(1)) parts.push(draw.pick(['%zz', 'a;b', '=', '&', 'unknown=1', 'pretty=false']));
  return parts.join('&');
}

function textRequest(kind: string, query: string, sql: string): ApiRequest {
  const target = targetOf(`/db/${kind}`, query);
  return {
    method: 'POST',
    target,
    contentType: 'text/plain',
    body: sql,
    statements: [{ sql, parameters: [] }],
  };
}

function getRequest(query: string, sql: string): ApiRequest {
  const q = `q=${encodeURIComponent(sql)}`;
  const target = targetOf('/db/query', query === '' ? q : `${query}&${q}`);
  return {
    method: 'GET',
    target,
    contentType: null,
    body: null,
    statements: [{ sql, parameters: [] }],
  };
}

function malformedRequest(draw: Draw, kind: string, query: string): ApiRequest {
  const target = targetOf(`/db/${kind}`, query);
  if (draw.percent(40)) {
    const method = draw.pick(['GET', 'PUT', 'DELETE', 'PATCH', 'OPTIONS', 'HEAD']);
    return { method, target, contentType: null, body: null, statements: [] };
  }
  const body = draw.pick(MALFORMED);
  return { method: 'POST', target, contentType: JSON_TYPE, body, statements: [] };
}

function otherRequest(draw: Draw): ApiRequest {
  const method = draw.percent(80) ? 'GET' : draw.pick(['POST', 'PUT', 'DELETE', 'OPTIONS']);
  const path = draw.pick(['/status', '/status', '/nodes', '/leader', '/readyz', '/missing', '/db']);
  const key = draw.pick([
    'http.tls',
    'store.raft.state',
    'store.ready',
    'http.tls.enabled',
    'missing',
  ]);
  const queries = ['', 'pretty', 'nonvoters', 'ver=2', 'noleader', 'sync&timeout=5s', 'timeout=x'];
  // The full /status output is specific to each server, so request only one key.
  const query = path === '/status' ? `key=${key}` : draw.pick(queries);
  // Avoid POST /leader: it transfers leadership, and each cluster has only one node.
  return {
    method: path === '/leader' && method === 'POST' ? 'GET' : method,
    target: targetOf(path, query),
    contentType: null,
    body: null,
    statements: [],
  };
}

function targetOf(path: string, query: string): string {
  return query === '' ? path : `${path}?${query}`;
}
