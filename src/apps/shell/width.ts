/**
 * Measures text in terminal columns. East Asian wide characters (Unicode Standard Annex #11) and
 * emoji take two columns. Combining characters take none.
 */
const graphemes = new Intl.Segmenter('en', { granularity: 'grapheme' });

/**
 * Code point ranges of double-width characters, from Unicode's EastAsianWidth.txt. Emoji are
 * detected separately.
 */
const WIDE: readonly (readonly [first: number, last: number])[] = [
  [0x1100, 0x115f],
  [0x2e80, 0x303e],
  [0x3041, 0x33ff],
  [0x3400, 0x4dbf],
  [0x4e00, 0x9fff],
  [0xa000, 0xa4cf],
  [0xa960, 0xa97f],
  [0xac00, 0xd7a3],
  [0xf900, 0xfaff],
  [0xfe10, 0xfe19],
  [0xfe30, 0xfe6f],
  [0xff00, 0xff60],
  [0xffe0, 0xffe6],
  [0x17000, 0x18cff],
  [0x1b000, 0x1b2ff],
  [0x20000, 0x3fffd],
];

/** Returns the width of `text` in terminal columns. `text` must not contain control characters. */
export function displayWidth(text: string): number {
  if (/^[\x20-\x7e]*$/.test(text)) return text.length;
  let width = 0;
  for (const { segment } of graphemes.segment(text)) width += graphemeWidth(segment);
  return width;
}

/** Pads `text` with spaces to `width` columns. */
export function pad(text: string, width: number, align: 'left' | 'right'): string {
  const spaces = ' '.repeat(Math.max(0, width - displayWidth(text)));
  return align === 'left' ? text + spaces : spaces + text;
}

/** Truncates `text` to `width` columns, ending with an ellipsis if it was too long. */
export function cut(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let shown = '';
  let left = width - 1;
  for (const { segment } of graphemes.segment(text)) {
    left -= graphemeWidth(segment);
    if (left < 0) break;
    shown += segment;
  }
  return `${shown}…`;
}

function graphemeWidth(segment: string): number {
  const first = segment.codePointAt(0) ?? 0;
  if (/^[\p{M}\p{Cf}]/u.test(segment)) return 0;
  if (/\p{Emoji_Presentation}|\uFE0F/u.test(segment)) return 2;
  return WIDE.some(([low, high]) => first >= low && first <= high) ? 2 : 1;
}
