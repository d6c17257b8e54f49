import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Sfc32 } from '../../base/pure/prng.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { StatementFailure } from '../../sqlite/result/rows-writer.ts';
import { TypedWriter } from '../../sqlite/result/typed-writer.ts';
import { RESULT } from '../../sqlite/wasm/errors.ts';
import { CatalogTable } from './table.ts';

/** A catalog in which each statement fails. */
function failingTable(failure: StatementFailure): CatalogTable {
  const writer = new TypedWriter(null);
  writer.error(failure);
  const reply = Promise.resolve({ body: writer.finish() });
  const catalog = { status: () => ({ appliedIndex: 1 }), execute: () => reply, query: () => reply };
  return new CatalogTable(catalog as unknown as ReplicatedDatabase, new Sfc32(1, 1));
}

test('a statement that runs out of time or memory fails with a code that is retried', async () => {
  for (const code of [null, RESULT.nomem]) {
    const table = failingTable({ message: 'stopped', code });
    await assert.rejects(table.change([['DELETE FROM names']], 1), { code: 'unavailable' });
    await assert.rejects(table.select('SELECT 1'), { code: 'unavailable' });
  }
});

test('change() gives a failed constraint the code sql', async () => {
  const table = failingTable({ message: 'CHECK constraint failed', code: RESULT.constraint });
  await assert.rejects(table.change([['DELETE FROM names']], 1), { code: 'sql' });
});
