/** Compares what an example prints with what its page shows. */

import type { Block } from './pages.ts';

const QUANTITY = /\d[\d.,]* ?(?:[kKMG]?i?B|bytes|[mµ]?s)\b/g;
const WORD_WITH_DIGIT = /\w*\d(?:[.,]\d|\w)*/g;
const ROLE = /\b(?:leader|follower)\b/g;

/**
 * Whether `output` is what the block shows. White space is ignored, and `…` matches any text. In a
 * block with the attribute `varies`, numbers, times, sizes, ids and Raft's roles may differ.
 */
export function matches({ code, attribute }: Block, output: string): boolean {
  const normalized = (text: string): string =>
    (attribute === 'varies' ? masked(text) : text).replaceAll(/\s/g, '');
  const pattern = normalized(code).replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  return new RegExp(`^${pattern.replaceAll('…', '.*')}$`).test(normalized(output));
}

function masked(text: string): string {
  return text.replaceAll(QUANTITY, '0').replaceAll(WORD_WITH_DIGIT, '0').replaceAll(ROLE, 'role');
}
