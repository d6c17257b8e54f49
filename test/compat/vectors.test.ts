// Tier: long

/** Compares vector functions with those of a local libSQL, and loads one of its files. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { type LibsqlClient, toLibsql } from '../../src/sdk/libsql/index.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { clientOf, skip } from './clients.ts';

const TYPES = ['32', '64', '8', '1bit'];

const DECIMAL = fc.integer({ min: -9_999_999, max: 9_999_999 }).map((digits) => digits / 1e6);

/** libSQL's last digit can be wrong when it parses or prints a double, but not for these. */
const EXACT = fc.integer({ min: -40_000, max: 40_000 }).map((steps) => steps / 4096);

async function valuesOf(
  client: LibsqlClient,
  sql: string,
  args: string[] = [],
): Promise<unknown[]> {
  return (await client.execute({ sql, args })).rows.flatMap((row) => Array.from(row));
}

test(
  "vectors have libSQL's bytes and text, and its distances up to rounding",
  { skip },
  async () => {
    await using cluster = await LibraryCluster.start(1);
    const clients = [toLibsql(cluster.node(0)), await clientOf(':memory:')];
    const both = (sql: string, args: string[]): Promise<unknown[][]> =>
      Promise.all(clients.map((client) => valuesOf(client, sql, args)));
    // libSQL does not clear the padding of float8, so that is not compared.
    const bytes = (v: string, type: string): string =>
      type === '8'
        ? `hex(substr(${v}, 1, json_array_length(?1))) || hex(substr(${v}, -11))`
        : `hex(${v})`;
    const conversions = (sources: readonly string[]): string[] =>
      sources.flatMap((from) =>
        TYPES.flatMap((to) => {
          const vector = `vector${to}(vector${from}(?1))`;
          return [bytes(vector, to), `vector_extract(${vector})`];
        }),
      );
    const distances = TYPES.flatMap((type) =>
      (type === '1bit' ? ['cos'] : ['cos', 'l2']).map(
        (metric) => `vector_distance_${metric}(vector${type}(?1), vector${type}(?2))`,
      ),
    );
    const pairs = fc
      .oneof(fc.integer({ min: 1, max: 40 }), fc.constant(384))
      .chain((length) =>
        fc.array(fc.tuple(EXACT, DECIMAL), { minLength: length, maxLength: length }),
      );
    for (const sample of await fc.sample(pairs, { seed: 35, numRuns: 60 })) {
      const texts = [0, 1].map((side) => JSON.stringify(sample.map((pair) => pair[side])));
      for (const [side, sources] of [TYPES, ['32', '8', '1bit']].entries()) {
        const list = conversions(sources);
        const [ours = [], theirs] = await both(
          `SELECT ${list.join()}`,
          texts.slice(side, side + 1),
        );
        for (const [at, value] of ours.entries()) assert.equal(value, theirs?.[at], list[at]);
      }
      const [found = [], expected = []] = await both(`SELECT ${distances.join()}`, texts);
      for (const [at, distance] of expected.entries()) {
        const error =
          Math.abs(Number(found[at]) - Number(distance)) / Math.max(1, Number(distance));
        assert(error < 2e-6, `${distances[at]}: ${error}`);
      }
    }
    const extremes = '[0,-0,1e-5,0.0001,123456.5,999999.5,1e21,-2.5e-30]';
    const [ours, theirs] = await both('SELECT vector_extract(?1), vector_extract(vector64(?1))', [
      extremes,
    ]);
    assert.deepEqual(ours, theirs);
  },
);

test(
  'a file of libSQL with a vector index loads, and gives the same neighbours',
  { skip },
  async () => {
    await using cluster = await LibraryCluster.start(1);
    for (const pageBytes of [4096, 1024]) {
      const file = join(await cluster.folder(), 'libsql.db');
      const theirs = await clientOf(`file:${file}`);
      await theirs.executeMultiple(`PRAGMA page_size = ${pageBytes};
      CREATE TABLE t (e F32_BLOB(2)); CREATE INDEX i ON t (libsql_vector_idx(e, 'metric=l2'));
      WITH n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 20)
      INSERT INTO t SELECT vector(format('[%d,%d]', x, x * x % 7)) FROM n`);
      const search = "SELECT id FROM vector_top_k('i', '[7.3,3.1]', 4)";
      const expected = await valuesOf(theirs, search);
      theirs.close();
      await cluster.node(0).databases.load(`from${pageBytes}`, file);
      const ours = toLibsql(cluster.node(0).database(`from${pageBytes}`));
      assert.deepEqual(await valuesOf(ours, search), expected);
      await ours.execute('DELETE FROM t WHERE rowid = 1');
      assert.deepEqual(await valuesOf(ours, 'PRAGMA integrity_check'), ['ok']);
      assert.deepEqual(await valuesOf(ours, 'SELECT name FROM sqlite_schema'), ['t', 'i']);
    }
  },
);
