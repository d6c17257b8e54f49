/**
 * Splits an SQL script into statements. The script may arrive in pieces of any size. Earlier pieces
 * are not scanned again, except for one or two final characters whose meaning depends on the next
 * piece. For example, a final `-` may start a comment.
 *
 * The splitter only has to find the semicolons that end statements, so it is simpler than SQLite's
 * tokenizer. For example, it reads 'it''s' as two adjacent strings instead of one. That does not
 * change where the statement ends.
 */

import {
  BYTE_ORDER_MARK,
  endOfIdentifier,
  endOfSpace,
  isDigit,
  isIdentifier,
  isSpace,
  VERTICAL_TAB,
} from './characters.ts';
import {
  needsKeywords,
  nextState,
  SIGNAL_LENGTH_MAX,
  type Signal,
  signalOfWord,
  type StatementState,
} from './statement-state.ts';

/** One statement of a script. */
export interface ScriptStatement {
  /**
   * The statement's SQL, including its semicolon (only the last statement of a script can lack
   * one). Surrounding comments and white space are left out.
   */
  readonly text: string;
  /** Where `text` begins in the script, in UTF-16 units. */
  readonly start: number;
  /** Where `text` ends in the script. */
  readonly end: number;
}

/**
 * The SQL construct that is still open at the end of an incomplete script. An interactive shell
 * shows it in the prompt.
 */
export type Pending = 'statement' | 'trigger' | 'string' | 'name' | 'comment';

/**
 * What the scanner is currently reading. The mode `token` means that it expects a new token, and
 * `ordinal` means that it is in the digits of a parameter such as `?12`.
 */
type Mode =
  | 'token'
  | 'space'
  | 'word'
  | 'ordinal'
  | 'parameter'
  | 'parameter-suffix'
  | 'quoted'
  | 'line-comment'
  | 'block-comment';

/** Returned in place of an offset when the scanner needs more input to continue. */
const NEEDS_MORE = -1;

/** Splits a complete script into statements. The last statement needs no semicolon. */
export function splitScript(script: string): ScriptStatement[] {
  const splitter = new StatementSplitter();
  const complete = splitter.push(script);
  const rest = splitter.finish();
  return rest === null ? complete : [...complete, rest];
}

/** Takes a script in pieces of any size and returns its statements as they become complete. */
export class StatementSplitter {
  #mode: Mode = 'token';
  #state: StatementState = 'start';
  /** In mode `quoted`: the closing quote character. */
  #close = '';
  /** The first characters of a word that spans several pieces, enough to recognize a keyword. */
  #word = '';
  /** In mode `parameter`: whether at least one character of the name has been read. */
  #named = false;
  /** Trailing characters that cannot be interpreted until the next piece arrives. */
  #carry = '';
  /** The script arrives in pieces. This is the offset of the current piece in the whole script. */
  #base = 0;
  /** Where the statement begins in the script; -1 before its first token. */
  #start = -1;
  /** The script offset just after the most recent token of the current statement. */
  #end = 0;
  /** The parts of the current statement that arrived in earlier pieces. */
  #parts: string[] = [];
  /** True once the whole script has arrived, so the scanner must not wait for more input. */
  #final = false;

  /** Adds the next piece of the script, and returns the statements that are now complete. */
  push(text: string): ScriptStatement[] {
    const piece = this.#carry + text;
    const statements: ScriptStatement[] = [];
    let at = 0;
    while (at < piece.length) {
      const next = this.#step(piece, at);
      if (next === NEEDS_MORE) break;
      at = next;
      if (this.#isComplete()) statements.push(this.#take(piece, at));
    }
    this.#keep(piece, at);
    return statements;
  }

  /**
   * Ends the script and resets the splitter. Returns the remaining text, which has no final
   * semicolon and may be incomplete, or null if only white space and comments remain.
   */
  finish(): ScriptStatement | null {
    this.#final = true;
    this.push('');
    const start = this.#start;
    const end = this.#end;
    const text = start < 0 ? '' : this.#parts.join('').slice(0, end - start);
    this.reset();
    return start < 0 ? null : { text, start, end };
  }

  /** Discards all buffered text, so that the next piece starts a new script. */
  reset(): void {
    this.#mode = 'token';
    this.#state = 'start';
    this.#carry = '';
    this.#base = 0;
    this.#start = -1;
    this.#parts = [];
    this.#final = false;
  }

  /** Returns the construct that is still open, such as a string, or null between statements. */
  pending(): Pending | null {
    if (this.#mode === 'quoted') return this.#close === "'" ? 'string' : 'name';
    if (this.#mode === 'block-comment' || this.#mode === 'line-comment') return 'comment';
    if (this.#start < 0) return this.#carry === '' ? null : 'statement';
    const state = this.#state;
    const inTrigger = state === 'trigger' || state === 'semicolon' || state === 'end';
    return inTrigger ? 'trigger' : 'statement';
  }

  /** Whether the token just read was the semicolon that ends a statement. */
  #isComplete(): boolean {
    return this.#state === 'start' && this.#start >= 0 && this.#mode === 'token';
  }

  #take(piece: string, at: number): ScriptStatement {
    const start = this.#start;
    const here = piece.slice(Math.max(0, start - this.#base), at);
    const text = this.#parts.length === 0 ? here : this.#parts.join('') + here;
    this.#start = -1;
    this.#parts = [];
    return { text, start, end: this.#base + at };
  }

  #keep(piece: string, at: number): void {
    if (this.#start >= 0) this.#parts.push(piece.slice(Math.max(0, this.#start - this.#base), at));
    this.#carry = piece.slice(at);
    this.#base += at;
  }

  /** Advances from `at`, by one token or to the end of the piece. */
  #step(piece: string, at: number): number {
    switch (this.#mode) {
      case 'token':
        return this.#begin(piece, at);
      case 'space':
        return this.#space(piece, at);
      case 'word':
        return this.#continueWord(piece, at);
      case 'ordinal':
        return this.#continueOrdinal(piece, at);
      case 'parameter':
        return this.#continueParameter(piece, at);
      case 'parameter-suffix':
        return this.#continueSuffix(piece, at);
      case 'quoted':
        return this.#continueQuoted(piece, at);
      case 'line-comment':
        return this.#continueLineComment(piece, at);
      case 'block-comment':
        return this.#continueBlockComment(piece, at);
    }
  }

  #begin(piece: string, at: number): number {
    const code = piece.charCodeAt(at);
    switch (code) {
      case 0x3b: // ;
        return this.#semicolon(at);
      case 0x27: // '
      case 0x22: // "
      case 0x60: // `
        return this.#open(at, piece.charAt(at));
      case 0x5b: // [
        return this.#open(at, ']');
      case 0x3f: // ?
        this.#mode = 'ordinal';
        return this.#mark('other', at, at + 1);
      case 0x24: // $
      case 0x40: // @
      case 0x23: // #
      case 0x3a: // :
        this.#mode = 'parameter';
        this.#named = false;
        return this.#mark('other', at, at + 1);
      case 0x2d: // -
        return this.#dash(piece, at);
      case 0x2f: // /
        return this.#slash(piece, at);
      case BYTE_ORDER_MARK:
        return at + 1;
    }
    if (isIdentifier(code)) return this.#beginWord(piece, at);
    return isSpace(code) ? this.#space(piece, at) : this.#mark('other', at, at + 1);
  }

  /** Records a token of the kind `signal` from `at` to `end`, and returns `end`. */
  #mark(signal: Signal, at: number, end: number): number {
    if (this.#start < 0) this.#start = this.#base + at;
    this.#end = this.#base + end;
    if (this.#state !== 'normal' || signal === 'semicolon')
      this.#state = nextState(this.#state, signal);
    return end;
  }

  #semicolon(at: number): number {
    return this.#start < 0 ? at + 1 : this.#mark('semicolon', at, at + 1);
  }

  #space(piece: string, at: number): number {
    const end = endOfSpace(piece, at);
    this.#mode = end === piece.length ? 'space' : 'token';
    return end;
  }

  #beginWord(piece: string, at: number): number {
    const end = endOfIdentifier(piece, at + 1);
    if (end === piece.length) {
      this.#mode = 'word';
      this.#word = '';
      // The word may continue in the next piece. If it starts a statement, record its offset now.
      if (this.#start < 0) this.#start = this.#base + at;
      return this.#continueWord(piece, at);
    }
    const classifies = needsKeywords(this.#state);
    return this.#mark(classifies ? signalOfWord(piece.slice(at, end)) : 'other', at, end);
  }

  #continueWord(piece: string, at: number): number {
    const end = endOfIdentifier(piece, at);
    if (this.#word.length <= SIGNAL_LENGTH_MAX)
      this.#word += piece.slice(at, Math.min(end, at + SIGNAL_LENGTH_MAX + 1));
    this.#end = this.#base + end;
    if (end === piece.length) return end;
    this.#mode = 'token';
    return this.#mark(signalOfWord(this.#word), at, end);
  }

  #continueOrdinal(piece: string, at: number): number {
    let end = at;
    while (isDigit(piece.charCodeAt(end))) end++;
    this.#end = this.#base + end;
    if (end < piece.length) this.#mode = 'token';
    return end;
  }

  #continueParameter(piece: string, at: number): number {
    let end = at;
    for (; end < piece.length; end++) {
      const code = piece.charCodeAt(end);
      if (isIdentifier(code)) {
        this.#named = true;
        continue;
      }
      if (code === 0x3a) {
        if (end + 1 === piece.length && !this.#final) break;
        if (piece.charCodeAt(end + 1) === 0x3a) {
          end++;
          continue;
        }
      }
      this.#mode = code === 0x28 && this.#named ? 'parameter-suffix' : 'token';
      break;
    }
    this.#end = this.#base + end;
    // A parameter name may contain `::`. If the input so far ends in `:`, wait for more input.
    return end === at && this.#mode === 'parameter' ? NEEDS_MORE : end;
  }

  #continueSuffix(piece: string, at: number): number {
    let end = at;
    for (; end < piece.length; end++) {
      const code = piece.charCodeAt(end);
      if (code !== 0x29 && !isSpace(code) && code !== VERTICAL_TAB) continue;
      this.#mode = 'token';
      if (code === 0x29) end++;
      break;
    }
    this.#end = this.#base + end;
    return end;
  }

  #open(at: number, close: string): number {
    this.#mode = 'quoted';
    this.#close = close;
    return this.#mark('other', at, at + 1);
  }

  #continueQuoted(piece: string, at: number): number {
    const close = piece.indexOf(this.#close, at);
    const end = close < 0 ? piece.length : close + 1;
    if (close >= 0) this.#mode = 'token';
    this.#end = this.#base + end;
    return end;
  }

  #dash(piece: string, at: number): number {
    if (at + 1 === piece.length && !this.#final) return NEEDS_MORE;
    if (piece.charCodeAt(at + 1) !== 0x2d) return this.#mark('other', at, at + 1);
    this.#mode = 'line-comment';
    return at + 2;
  }

  #slash(piece: string, at: number): number {
    if (at + 1 === piece.length && !this.#final) return NEEDS_MORE;
    if (piece.charCodeAt(at + 1) !== 0x2a) return this.#mark('other', at, at + 1);
    // SQLite reads `/*` at the very end of the SQL as two operators, not as a comment.
    if (at + 2 === piece.length) return this.#final ? this.#mark('other', at, at + 1) : NEEDS_MORE;
    this.#mode = 'block-comment';
    return at + 2;
  }

  #continueLineComment(piece: string, at: number): number {
    const end = piece.indexOf('\n', at);
    if (end < 0) return piece.length;
    this.#mode = 'token';
    return end;
  }

  #continueBlockComment(piece: string, at: number): number {
    const close = piece.indexOf('*/', at);
    if (close >= 0) {
      this.#mode = 'token';
      return close + 2;
    }
    if (this.#final || !piece.endsWith('*')) return piece.length;
    return piece.length - 1 === at ? NEEDS_MORE : piece.length - 1;
  }
}
