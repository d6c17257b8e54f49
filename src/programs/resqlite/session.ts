import { QuorliteError } from '../../base/pure/errors.ts';
import { controlOf, type Levels, levelsAfter, NO_LEVELS } from '../../sqlite/text/control.ts';
import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import type { ClientRequest } from './client.ts';
import { REMOVE_COMMAND, SQL_BYTES_MAX } from './protocol.ts';

/** Turns lines of input into requests. A transaction becomes one request when it ends. */
export class Session {
  readonly #splitter = new StatementSplitter();
  /** The SQL text since BEGIN. Once it is too large to send, further statements are not added. */
  #transaction = '';
  #levels: Levels = NO_LEVELS;

  /** Whether the input so far ends in the middle of a statement. */
  get isContinued(): boolean {
    return this.#splitter.pending() !== null;
  }

  /** Adds a line of input. Returns the requests it completes, or errors for invalid ones. */
  push(line: string): (ClientRequest | Error)[] {
    const command = line.trim();
    if (!this.isContinued && command.startsWith('.')) {
      return [
        REMOVE_COMMAND.test(command) ? { command } : refusal('sqlite3 .* syntax not supported.'),
      ];
    }
    return this.#splitter.push(`${line}\n`).flatMap(({ text }) => this.#take(text));
  }

  /** Ends the input and returns the remaining requests or errors. */
  finish(): (ClientRequest | Error)[] {
    const isIncomplete = this.#splitter.finish() !== null;
    if (this.#transaction !== '') return [refusal('not executed: the transaction has no COMMIT')];
    return isIncomplete ? [refusal('not executed: the last statement has no semicolon')] : [];
  }

  #take(statement: string): (ClientRequest | Error)[] {
    let sql = statement;
    const control = controlOf(sql);
    if (control !== null) this.#levels = levelsAfter(this.#levels, control);
    if (this.#transaction !== '' || this.#levels.length > 0) {
      if (this.#transaction.length <= SQL_BYTES_MAX) this.#transaction += sql;
      if (this.#levels.length > 0) return [];
      sql = this.#transaction;
      this.#transaction = '';
    }
    if (Buffer.byteLength(sql) > SQL_BYTES_MAX) {
      return [
        refusal(`not executed: a statement or transaction is limited to ${SQL_BYTES_MAX} bytes`),
      ];
    }
    return [/^(?:SELECT|VALUES|EXPLAIN)\b/i.test(sql) ? { query: sql } : { command: sql }];
  }
}

function refusal(message: string): Error {
  return new QuorliteError('invalid-request', message);
}
