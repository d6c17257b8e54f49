import { QuorliteError } from '../../base/pure/errors.ts';
import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import type { ClientRequest } from './client.ts';
import { REMOVE_COMMAND, SQL_BYTES_MAX } from './protocol.ts';

const COMMENTS = /--.*|\/\*[^]*?\*\//g;
const ENDS_TRANSACTION = /^(?:COMMIT\b|END\b|ROLLBACK\b(?![^]*\bTO\b))/i;

/** Turns lines of input into requests. A transaction becomes one request when it ends. */
export class Session {
  readonly #splitter = new StatementSplitter();
  /** The SQL text since BEGIN. Once it is too large to send, further statements are not added. */
  #transaction = '';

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
    if (this.#transaction !== '' || /^BEGIN\b/i.test(sql)) {
      if (this.#transaction.length <= SQL_BYTES_MAX) this.#transaction += sql;
      if (!ENDS_TRANSACTION.test(sql.replaceAll(COMMENTS, ' '))) return [];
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
