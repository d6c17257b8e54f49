/** Lays out text in terminal columns. The text must not contain control characters. */

import stringWidth from 'string-width';

const graphemes = new Intl.Segmenter('en', { granularity: 'grapheme' });

/** Returns the width of `text`. East Asian characters and emoji take two columns. */
export function displayWidth(text: string): number {
  return /^[\x20-\x7e]*$/.test(text) ? text.length : stringWidth(text);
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
    left -= displayWidth(segment);
    if (left < 0) break;
    shown += segment;
  }
  return `${shown}…`;
}

/** Like `cut`, but keeps the end of `text`. */
export function cutStart(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let shown = '';
  let left = width - 1;
  for (const { segment } of [...graphemes.segment(text)].reverse()) {
    left -= displayWidth(segment);
    if (left < 0) break;
    shown = segment + shown;
  }
  return `…${shown}`;
}
