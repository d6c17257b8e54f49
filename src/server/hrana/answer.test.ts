import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeText } from '../../base/pure/bytes.ts';
import type { HranaResult } from '../../sqlite/result/hrana-results.ts';
import { answer, entriesOf, type Json } from './answer.ts';
import { StoredTexts } from './stored-texts.ts';
import type { Stream } from './stream.ts';

const LONG = encodeText(`{"message":"${'long '.repeat(9999)}"}`);
const SHORT = encodeText('{"rows":[]}');
const RESULTS: readonly HranaResult[] = [
  ...Array.from({ length: 1000 }, (): HranaResult => ({ kind: 'result', json: SHORT })),
  { kind: 'error', json: LONG },
  { kind: 'skipped', json: encodeText('null') },
];

function textOf(json: Json): string {
  return json.map((piece) => Buffer.from(piece).toString()).join('');
}

test('a batch response merges small chunks and does not copy large results', async () => {
  const stream = { run: () => Promise.resolve(RESULTS) } as unknown as Stream;
  const batch = { type: 'batch', batch: { steps: [] } };
  const { json } = await answer({ stream, texts: new StoredTexts() }, batch, false);
  assert.equal(json.length, 3);
  assert.equal(json[1], LONG);
  const { result } = JSON.parse(textOf(json)) as { readonly result: Record<string, unknown[]> };
  assert.deepEqual(result['step_results']?.slice(999), [{ rows: [] }, null, null]);
  const error: unknown = JSON.parse(Buffer.from(LONG).toString());
  assert.deepEqual(result['step_errors']?.slice(999), [null, error, null]);
});

test('entriesOf() merges small chunks and does not copy large results', () => {
  const json = entriesOf(RESULTS);
  assert.equal(json.length, 3);
  assert.equal(json[1], LONG);
  assert.match(textOf(json), /\n\{"type":"step_error","step":1000,"error":\{"message":.*\}\}\n$/);
});
