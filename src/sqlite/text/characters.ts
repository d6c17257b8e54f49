/**
 * The character classes of SQLite's tokenizer (tokenize.c: `aiClass`, `sqlite3CtypeMap`), adapted
 * to UTF-16. SQLite allows any non-ASCII byte in an identifier. Every non-ASCII code unit therefore
 * counts as an identifier character here, even a lone surrogate.
 */

const SPACE = 1;
const IDENTIFIER = 2;

/** SQLite treats this as white space between tokens, and as a letter inside a word. */
export const BYTE_ORDER_MARK = 0xfeff;

/** SQLite treats a vertical tab as white space only if it follows other white space. */
export const VERTICAL_TAB = 0x0b;

const CLASSES = classes();

function classes(): Uint8Array {
  const table = new Uint8Array(128);
  const add = (characters: string, bits: number): void => {
    for (let at = 0; at < characters.length; at++) {
      const code = characters.charCodeAt(at);
      table[code] = (table[code] ?? 0) | bits;
    }
  };
  add(' \t\n\f\r', SPACE);
  add('0123456789', IDENTIFIER);
  add('abcdefghijklmnopqrstuvwxyz', IDENTIFIER);
  add('ABCDEFGHIJKLMNOPQRSTUVWXYZ', IDENTIFIER);
  add('_$', IDENTIFIER);
  return table;
}

/**
 * Whether the character `code` is white space. Excludes the vertical tab, which SQLite accepts only
 * after other white space.
 */
export function isSpace(code: number): boolean {
  return code < 128 && ((CLASSES[code] ?? 0) & SPACE) !== 0;
}

/** Whether `code` is one of 0 to 9. */
export function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** Whether `code` can occur in an identifier. Includes `$` and digits, which cannot start one. */
export function isIdentifier(code: number): boolean {
  return code >= 128 || ((CLASSES[code] ?? 0) & IDENTIFIER) !== 0;
}

/** Returns the end of the run of identifier characters that starts at `at`. */
export function endOfIdentifier(text: string, at: number): number {
  while (at < text.length && isIdentifier(text.charCodeAt(at))) at++;
  return at;
}

/** Returns the offset of the first character from `at` onwards that is not white space. */
export function endOfSpace(text: string, at: number): number {
  for (; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (!isSpace(code) && code !== VERTICAL_TAB) break;
  }
  return at;
}
