import { BatchCond, openHttp, openWs, WsClient } from '@libsql/hrana-client';
import { WebSocket } from '@libsql/isomorphic-ws';

/** Opens libSQL's protocol client with Hrana 3, in each way that a node offers. */
export const WAYS = {
  'JSON over WebSocket': (address) => openWs(`ws://${address}`, undefined, 3),
  'protobuf over WebSocket': (address) =>
    new WsClient(new WebSocket(`ws://${address}`, ['hrana3-protobuf']), undefined),
  // Over HTTP, the client has version 3 only in protobuf.
  'protobuf over HTTP': (address) =>
    openHttp(`http://${address}`, undefined, undefined, undefined, 3),
};

/** Sends every kind of request, with `values` as arguments. Returns the outcomes by name. */
export async function useEveryRequest(client, values) {
  client.intMode = 'bigint';
  const seen = { version: await client.getVersion() };
  const stream = client.openStream();
  const see = async (name, promise) => {
    seen[name] = await promise.then(plain, ({ code, message }) => ({ code, message }));
  };
  const owner = client.storeSql === undefined ? stream : client;
  const insert = owner.storeSql('INSERT INTO t (v) VALUES (?)');
  await see('sequence', stream.sequence('DROP TABLE IF EXISTS t; CREATE TABLE t (v, "é\n" INT)'));
  await see('first', stream.run('INSERT INTO t (rowid) VALUES (-9007199254740993)'));
  const inserts = stream.batch();
  await Promise.all([
    ...values.map((value) => inserts.step().run([insert, [value]])),
    inserts.execute(),
  ]);
  insert.close();
  await see('stored', stream.query('SELECT v FROM t LIMIT -1 OFFSET 1'));
  await see('odd', stream.query("SELECT 9e999, -9e999, -0.0, CAST(x'61ff00' AS TEXT), 1 AS ''"));
  await see('named', stream.query(['SELECT :a, @b', { a: 1n, '@b': null }]));
  await see('no rows', stream.run('SELECT * FROM t'));
  await see('describe', stream.describe('SELECT *, ?, :a FROM t'));
  await see('error', stream.query('SELECT "é\n" FROM "nö"'));
  await see('two statements', stream.query('SELECT 1; SELECT 2'));
  for (const usesCursor of [false, true]) {
    const batch = stream.batch(usesCursor);
    const [good, bad] = [batch.step(), batch.step()];
    const first = [
      see(`rows ${usesCursor}`, good.query('SELECT * FROM t')),
      see(`failed step ${usesCursor}`, bad.query('SELECT nothing_')),
    ];
    const conditions = [
      BatchCond.ok(good),
      BatchCond.error(good),
      BatchCond.and(batch, [BatchCond.error(bad), BatchCond.isAutocommit(batch)]),
      BatchCond.not(BatchCond.or(batch, [BatchCond.ok(bad), BatchCond.ok(good)])),
    ];
    const steps = [
      ...first,
      ...conditions.map((condition, at) =>
        see(`step ${at} ${usesCursor}`, batch.step().condition(condition).query('SELECT 1')),
      ),
    ];
    await Promise.all([batch.execute(), ...steps]);
  }
  await stream.run('BEGIN');
  await see('in a transaction', stream.getAutocommit());
  await stream.run('ROLLBACK');
  await see('after it', stream.getAutocommit());
  client.close();
  return seen;
}

function plain(result) {
  if (result?.rows === undefined) return result;
  const rows = result.rows.map((row) =>
    Array.from(row, (value) => (value instanceof ArrayBuffer ? new Uint8Array(value) : value)),
  );
  return { ...result, rows };
}
