import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

import { profiledLine } from './profiled-line.ts';
import { parseVariables } from './variables-file.ts';

test('parseVariables() reads the forms of .env files, with any line ends', () => {
  const lines = [
    '# comment',
    '; comment',
    'A=0',
    '  export A = two words  # comment',
    'B=a#b=$2y$10\\c',
    "C='${A} # \\n'",
    'D="one',
    'two\\n\\"\\$A" # comment',
    'server.port=',
    'E= # comment',
  ];
  for (const end of ['\n', '\r\n', '\r'])
    assert.deepEqual(parseVariables(lines.join(end)), {
      A: 'two words',
      B: 'a#b=$2y$10\\c',
      C: '${A} # \\n',
      D: 'one\ntwo\n"$A',
      'server.port': '',
      E: '',
    });
});

test('parseVariables() names a line that it could misread, and quotes nothing', () => {
  const values = ['"key', "'key'x", '“key”', 'key\\', 'key:$PATH', '"${key}"', '$A/key', 'key\0'];
  for (const line of ['key', 'B: key', ...values.map((value) => `B=${value}`)])
    assert.throws(() => parseVariables(`A=1\n\n${line}\n`), /^Error: line 3 (?!.*key)/, line);
});

test('profiledLine() gives variables to the command alone, and shows them in no argument', () => {
  const variables = { PATH: '/secret', KEY: 'a secret\n"$(x)" *', UID: '77', NODE_OPTIONS: '-a' };
  const { words, environment } = profiledLine({ account: null, variables }, ['/usr/bin/env'], {
    variables: { NODE_OPTIONS: '-b' },
  });
  assert.doesNotMatch(`${words.join()} ${environment['PATH']} ${environment['KEY']}`, /secret/);
  const seen = execFileSync(words[0], words.slice(1), { env: environment, encoding: 'utf8' });
  for (const [name, value] of Object.entries({ ...variables, NODE_OPTIONS: '-b -a' }))
    assert.ok(`\n${seen}`.includes(`\n${name}=${value}\n`), seen);
  assert.doesNotMatch(seen, /QUORLITE/);
});
