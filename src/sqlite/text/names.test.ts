import assert from 'node:assert/strict';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { namesIn } from './names.ts';
import { StatementSplitter } from './splitter.ts';

test('namesIn() yields words and quoted text, and skips comments and parameters', () => {
  const begin = `\uFEFFWITH "a b"(é$1) AS ('it''s') /* x */ `;
  const sql = `${begin}[c] -- y\n \`d\`, 1.5, ?1as, $n::m(z'), :p`;
  const names = [...namesIn(sql)].map(({ text, quote }) => quote + text);
  assert.deepEqual(names, ['WITH', '"a b', 'é$1', 'AS', "'it", "'s", '[c', '`d', '1', '5', 'as']);
});

/** SQL fragments that start or end a quote, comment or parameter, or that look as if they did. */
const HAZARDS = `' '' " \` [ ] -- \n /* */ / * - $ $a( @b::c( :: : # ? ?1 ) ( , x' a1 é`
  .split(' ')
  .concat(' ', '\uFEFF', '\v', '\u00A0');

test('namesIn() and the splitter agree on which text is quoted or in a comment', () => {
  const random = new Sfc32(1, 0);
  const seen = { visible: 0, hidden: 0 };
  for (let round = 0; round < 20_000; round++) {
    const soup = (): string =>
      Array.from({ length: below(random, 8) }, () => HAZARDS[below(random, HAZARDS.length)]).join(
        '',
      );
    const [before, behind] = [`select ${soup()} `, ` ${soup()}`];
    const isVisible = new StatementSplitter()
      .push(`${before};${behind}`)
      .some(({ end }) => end === before.length + 1);
    const names = [...namesIn(`${before}probe${behind}`)];
    assert.equal(
      names.some(({ text }) => text === 'probe'),
      isVisible,
      JSON.stringify(before),
    );
    seen[isVisible ? 'visible' : 'hidden']++;
  }
  assert.ok(seen.visible > 1000 && seen.hidden > 1000, JSON.stringify(seen));
});
