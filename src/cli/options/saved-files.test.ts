// Every kind of configuration file, saved in the ways that editors save text.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { inspect } from 'node:util';

import { readPemFile } from '../../base/system/settings-file.ts';
import { readCdcConfig } from '../../cluster/sinks/cdc-config.ts';
import { readAuthFile } from '../../cluster/users/auth-file.ts';
import { readConfigFile } from './file.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'quorlite-saved-'));
after(() => rmSync(folder, { recursive: true }));

function saved(content: string | Buffer): string {
  const file = path.join(folder, 'file');
  writeFileSync(file, content);
  return file;
}

const FORMATS: readonly (readonly [string, (file: string) => unknown])[] = [
  ['# a node\nid = "päss"\n', (file) => readConfigFile(file).get('id')?.text],
  ['[{"username": "u",\n"password": "päss"}]\n', (file) => readAuthFile(file)[0]?.password],
  ['{"endpoint": "stdout",\n"service_id": "päss"}\n', (file) => readCdcConfig(file, {}).service],
];

test('configuration files may have a byte order mark, UTF-16 and any line ends', () => {
  for (const [text, read] of FORMATS)
    for (const end of ['\n', '\r\n', '\r']) {
      const marked = `\uFEFF${text.replaceAll('\n', end)}`;
      const wide = Buffer.from(marked, 'utf16le');
      for (const content of [marked, wide, wide.subarray(2), Buffer.from(wide).swap16()])
        assert.equal(read(saved(content)), 'päss');
    }
  assert.equal(readPemFile(saved(Buffer.from('\uFEFF-----BEGIN', 'utf16le'))), '-----BEGIN');
});

test('a value in another encoding is refused, and a comment is not', () => {
  for (const [text, read] of FORMATS)
    assert.throws(() => read(saved(Buffer.from(text, 'latin1'))), /line 2 is not UTF-8/);
  const file = saved(Buffer.from('# Büro\nid = "n1"\n', 'latin1'));
  assert.equal(readConfigFile(file).get('id')?.text, 'n1');
});

test('a syntax error has a place and advice, and nothing of the file', () => {
  const cases = {
    "'tulip42'}]": 'line 2 column 13): use straight double quotes',
    'tulip42}]': 'line 2 column 14)',
    '"tulip42",}]': 'line 2 column 23): remove the last comma',
    '"tulip42" // mine\n}]': 'line 2 column 23): remove the comment',
    '"tulip42\\x"}]': 'line 2 column 22): write each backslash twice',
    '"tulip42"': 'line 2 column 22): it ends too early',
  };
  const hiding = (ending: string) => (error: Error) => {
    assert.doesNotMatch(inspect(error), /ulip/);
    assert.equal(error.message.slice(-ending.length), ending);
    return true;
  };
  for (const [rest, ending] of Object.entries(cases))
    assert.throws(
      () => readAuthFile(saved(`[{"username": "u",\r\n"password": ${rest}`)),
      hiding(ending),
    );
  assert.throws(() => readConfigFile(saved('cluster-secret = tulip42')), hiding('value'));
});

test('a password that looks like a hash of another program gets a warning', () => {
  const warningOf = (password: string): string => {
    let warning = '';
    const file = saved(JSON.stringify([{ username: 'u', password }]));
    assert.equal(readAuthFile(file, (text) => (warning += text))[0]?.password, password);
    return warning;
  };
  assert.match(warningOf(`$2y$10$${'a'.repeat(53)}`), /by bcrypt.*scrypt/);
  assert.match(warningOf('$argon2id$v=19$m=65536,t=3,p=4$a$b'), /by Argon2/);
  assert.equal(warningOf('$2y$10$short'), '');
});
