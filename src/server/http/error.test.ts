import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import { refuse } from './error.ts';

test('docs/http.md has the status of each error', () => {
  const page = readFileSync(new URL('../../../docs/http.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| `([a-z-]+)` \| (\d{3}) \|/gm)];
  assert(rows.length > 15);
  for (const [, code = '', status] of rows) {
    const refused = refuse(new QuorliteError(code as ErrorCode, 'why'));
    assert.equal(refused.inResults ? 200 : refused.status, Number(status), code);
  }
});
