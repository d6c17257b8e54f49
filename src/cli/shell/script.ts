import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import type { PlacedStatement } from './plan.ts';

/** Splits a SQL script into statements with line numbers. The script may arrive in chunks. */
export class ScriptReader {
  readonly #splitter = new StatementSplitter();
  /** Offsets of the line breaks after the start of the last returned statement. */
  #breaks: number[] = [];
  #line = 1;
  #length = 0;

  /** Adds the next chunk of the script, and returns the statements that are now complete. */
  push(text: string): readonly PlacedStatement[] {
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) {
      this.#breaks.push(this.#length + at);
    }
    this.#length += text.length;
    return this.#splitter
      .push(text)
      .map(({ text: sql, start }) => ({ sql, line: this.#lineAt(start) }));
  }

  /** Ends the script. Returns the last statement if it had no semicolon, and otherwise null. */
  finish(): PlacedStatement | null {
    const last = this.#splitter.finish();
    return last === null ? null : { sql: last.text, line: this.#lineAt(last.start) };
  }

  /** Returns the SQL construct that is still open, such as a string. Null between statements. */
  pending(): ReturnType<StatementSplitter['pending']> {
    return this.#splitter.pending();
  }

  /** Returns the line number at offset `start`. Offsets must be passed in ascending order. */
  #lineAt(start: number): number {
    let passed = 0;
    while ((this.#breaks[passed] ?? Infinity) < start) passed++;
    this.#breaks = this.#breaks.slice(passed);
    this.#line += passed;
    return this.#line;
  }
}
