import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkPages } from './pages.ts';
import { makeRepository } from './repository.ts';

test('checkPages() reports a message with the path of a page, or with a missing page', () => {
  const lines = [
    "say('See quorlite help a.md.'); // docs/a.md has the rules.",
    'say(`${text}; see docs/a.md`);',
    "say('See quorlite help b.md.');",
  ];
  const pages = { 'docs/start/a.md': '', 'docs/internals/b.md': '' };
  const findings = checkPages(makeRepository({ ...pages, 'src/a.ts': lines.join('\n') }));
  assert.deepEqual(
    findings.map(({ line, message }) => `${line}: ${message}`),
    ['2: users have no docs/: write "quorlite help a.md"', '3: there is no page docs/b.md'],
  );
});
