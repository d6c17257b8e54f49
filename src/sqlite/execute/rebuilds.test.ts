import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { SQLITE_SESSION, takeSession } from '../request/session-state.ts';
import { Client } from './client.suite.ts';
import {
  BEFORE_REBUILD,
  drawRebuild,
  keptBySqlite,
  keptRows,
  REBUILDS,
  withTransaction,
} from './rebuilds.suite.ts';

const TRIGGER =
  'CREATE TEMP TRIGGER r {INSERT ON archive|INSERT ON archive|DELETE ON t} BEGIN SELECT 1; END';

for (const [name, role, allowsQuotedStrings, earlier] of [
  ['a misquoted column', '"role"', true, 'SELECT 1'],
  ['a misquoted column that the setting forbids', '"role"', false, 'SELECT 1'],
  ['a lost trigger', "'user'", true, TRIGGER],
] as const)
  test(`a rebuild with ${name} keeps the rows that SQLite keeps`, async () => {
    const client = new Client();
    client.rules.allowsQuotedStrings = allowsQuotedStrings;
    const random = new Sfc32(Number(process.env['PROPERTY_SEED'] ?? 1), 0);
    for (let round = 0; round < Number(process.env['ROUNDS'] ?? 16); round++)
      for (const form of REBUILDS) {
        const plain = drawRebuild(random, form, role);
        const script = round % 2 === 0 ? plain : withTransaction(random, plain);
        const setUp = [...BEFORE_REBUILD, ...drawRebuild(random, [earlier], role)];
        const { session } = takeSession(client.try(setUp, { session: SQLITE_SESSION }).results);
        const texts = script.map((sql) => sql + (below(random, 2) === 0 ? ';' : '\n')).join('');
        const list = texts.trim().split('\n');
        // With the setting, the copy fails as it does in SQLite without such strings.
        const isSplit = round % 4 === 0 && allowsQuotedStrings && !texts.includes('TEMP');
        for (const request of isSplit ? list.map((text) => [text]) : [list])
          client.try(request, { session, transaction: round % 4 === 2 });
        const kept = await keptRows((sql) => client.rows(sql).flat());
        assert.equal(kept, await keptBySqlite(script), `${setUp.at(-1)}\n${texts}`);
      }
  });
