import {
  BYTE_ORDER_MARK,
  endOfIdentifier,
  isDigit,
  isIdentifier,
  isSpace,
  VERTICAL_TAB,
} from './characters.ts';

/** `$` starts a parameter, and may also occur inside an identifier. */
const DOLLAR = 0x24;

/** A token that can be a keyword or a name. `quote` is its opening quote, or empty if unquoted. */
export interface Name {
  readonly text: string;
  readonly quote: string;
}

/**
 * Yields the tokens of `sql` that SQLite could treat as a keyword or name: words, and quoted text
 * of any kind. Skips comments and parameters.
 */
export function* namesIn(sql: string): Generator<Name> {
  for (let at = 0; at < sql.length;) {
    const code = sql.charCodeAt(at);
    const end = endOfToken(sql, at, code);
    const quote = '\'"`['.includes(sql.charAt(at)) ? sql.charAt(at) : '';
    if (quote !== '') yield { text: sql.slice(at + 1, end - 1), quote };
    else if (isIdentifier(code) && code !== BYTE_ORDER_MARK && code !== DOLLAR)
      yield { text: sql.slice(at, end), quote };
    at = end;
  }
}

/** An SQL token, with its start and end offsets in the SQL text. */
export interface Token {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** The tokens of `sql`, without spaces and comments. Each character of an operator is one token. */
export function tokensIn(sql: string): readonly Token[] {
  const tokens: Token[] = [];
  for (let start = 0; start < sql.length;) {
    const code = sql.charCodeAt(start);
    let end = endOfToken(sql, start, code);
    const isQuoted = '\'"`'.includes(sql.charAt(start));
    // A doubled quote, as in 'it''s', is an escape and does not end the token.
    while (isQuoted && sql.charCodeAt(end) === code) end = endOfToken(sql, end, code);
    const text = sql.slice(start, end);
    if (!isSpace(code) && !/^(?:--|\/\*)/.test(text)) tokens.push({ text, start, end });
    start = end;
  }
  return tokens;
}

/** Returns the text that closes the comment in which `sql` ends, or '' if it ends outside one. */
export function closingOfComment(sql: string): string {
  let last = 0;
  for (let at = 0; at < sql.length; at = endOfToken(sql, at, sql.charCodeAt(at))) last = at;
  if (sql.startsWith('--', last)) return sql.endsWith('\n') ? '' : '\n';
  return sql.startsWith('/*', last) && !sql.includes('*/', last + 2) ? '*/' : '';
}

/** Returns a token without its quotes. */
export function unquote(text: string): string {
  const quote = text.charAt(0);
  if (quote === '[') return text.slice(1, -1);
  return '\'"`'.includes(quote) ? text.slice(1, -1).replaceAll(quote + quote, quote) : text;
}

/** Returns the SQL literal for a text. */
export function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/**
 * Returns the end offset of the token that starts at `at`. `code` is its first character. The rules
 * are the same as in `StatementSplitter`.
 */
function endOfToken(sql: string, at: number, code: number): number {
  switch (code) {
    case BYTE_ORDER_MARK:
      return at + 1;
    case 0x27: // '
    case 0x22: // "
    case 0x60: // `
      return after(sql, sql.charAt(at), at + 1);
    case 0x5b: // [
      return after(sql, ']', at + 1);
    case 0x2d: // -
      return sql.startsWith('--', at) ? after(sql, '\n', at + 2) : at + 1;
    case 0x2f: // /
      return sql.startsWith('/*', at) ? after(sql, '*/', at + 2) : at + 1;
    case 0x3f: // ?
      return endOfDigits(sql, at + 1);
    case DOLLAR:
    case 0x40: // @
    case 0x23: // #
    case 0x3a: // :
      return endOfParameter(sql, at + 1);
    default:
      return isIdentifier(code) ? endOfIdentifier(sql, at) : at + 1;
  }
}

/** Returns the offset after the next `mark`, or the end of the text if there is none. */
function after(sql: string, mark: string, from: number): number {
  const found = sql.indexOf(mark, from);
  return found < 0 ? sql.length : found + mark.length;
}

function endOfDigits(sql: string, from: number): number {
  let at = from;
  while (isDigit(sql.charCodeAt(at))) at++;
  return at;
}

/** Returns the end offset of a named parameter, such as `$name` or `$name::part(suffix)`. */
function endOfParameter(sql: string, from: number): number {
  let at = from;
  let isNamed = false;
  for (;;) {
    const end = endOfIdentifier(sql, at);
    isNamed ||= end > at;
    at = end;
    if (!sql.startsWith('::', at)) break;
    at += 2;
  }
  if (!isNamed || sql.charAt(at) !== '(') return at;
  for (; at < sql.length; at++) {
    const code = sql.charCodeAt(at);
    if (code === 0x29) return at + 1;
    if (isSpace(code) || code === VERTICAL_TAB) return at;
  }
  return at;
}
