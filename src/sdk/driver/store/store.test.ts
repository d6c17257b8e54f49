import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Store } from './store.ts';

const OPTIONS = { readOnly: false, mustExist: false, takesUri: false, timeoutMs: 0 };

test('reset() reports a commit that fails', () => {
  const store = new Store(':memory:', OPTIONS);
  store.connection.exec(`PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY);
    CREATE TABLE c(p REFERENCES p DEFERRABLE INITIALLY DEFERRED)`);
  const { statement } = store.prepare('INSERT INTO c VALUES (1) RETURNING p', 0);
  assert.ok(statement !== null && store.step(statement));
  assert.throws(() => store.reset(statement), /FOREIGN KEY constraint failed/);
  store.close();
});
