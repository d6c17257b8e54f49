import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Fields } from './fields.ts';

function parse(text: string): Fields {
  return Fields.parse(() => text, 'the file', { PORT: '4002', HOST: 'a', WORD: 'x"y' });
}

test('parse() expands variables in strings and in place of numbers', () => {
  const fields = parse('{"port": ${PORT}, "other": "$PORT", "word": "$WORD", "list": ["$HOST:1"]}');
  assert.equal(fields.port('port', 1), 4002);
  assert.equal(fields.port('other', 1), 4002);
  assert.equal(fields.text('word'), 'x"y');
  assert.deepEqual(fields.texts('list'), ['a:1']);
  fields.finish();
});

test('parse() does not quote malformed input in its error', () => {
  for (const text of ['{"password": secret}', '{"password": "secret" 1}', '{"p": secretsecret}']) {
    assert.throws(
      () => parse(text),
      ({ message }: Error) =>
        message.startsWith('Cannot use the file: it is not JSON') && !message.includes('secret'),
    );
  }
});

test('parse() reports why the file cannot be read', () => {
  const read = (): never => {
    throw new Error('it is gone');
  };
  assert.throws(() => Fields.parse(read, 'the file', {}), {
    code: 'configuration',
    message: 'Cannot use the file: it is gone',
  });
});

test('port() rejects invalid ports', () => {
  for (const port of [0, 65_536, 1.5, '"a"', '""', true]) {
    assert.throws(() => parse(`{"port": ${port}}`).port('port', 1), {
      message: 'Cannot use the file because of field port: it must be a number from 1 to 65535',
    });
  }
  assert.equal(parse('{}').port('port', 7), 7);
  assert.throws(() => parse('{}').port('port', 0), /it must be a number/);
});
