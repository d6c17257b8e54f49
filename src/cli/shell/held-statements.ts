import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { SpillFile } from '../../sqlite/pages/spill-file.ts';
import { STATEMENTS_MAX, WORK_BYTES_MAX } from '../../sqlite/request/limits.ts';
import { keyOf } from '../../sqlite/request/temporary-objects.ts';
import { tokensIn } from '../../sqlite/text/names.ts';
import { mayBeTemporary, statementHead } from '../../sqlite/text/statement-head.ts';
import { bytesOfText, hasRawBytes } from './script-text.ts';

/** A statement and the line it begins on, counted from 1. */
export interface PlacedStatement {
  readonly sql: string;
  readonly line: number;
  /** The beginning of `sql` that the shell has added. */
  readonly prefix?: string;
}

/** Matches the statements of a dump that only a load accepts. */
const FOR_LOADS = new RegExp(
  String.raw`^(?:INSERT\s+INTO\s+\W?sqlite_(?:master|schema|stat[234])\b|` +
    String.raw`CREATE\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?\W?sqlite_)`,
  'i',
);

/** What a request needs for each statement besides its text, and for the shell's own statements. */
const STATEMENT_BYTES = 12;
const OWN_STATEMENTS = 2;

const PIECE_BYTES = 1_048_576;

/** Whether `sql` cannot be part of any request. */
export function needsLoad(sql: string): boolean {
  const isLong = 3 * sql.length > WORK_BYTES_MAX && Buffer.byteLength(sql) > WORK_BYTES_MAX - 100;
  return isLong || FOR_LOADS.test(sql) || hasRawBytes(sql);
}

/**
 * The statements of a transaction that has not been sent. If they cannot be one request, they are
 * written to a temporary file, as a script for a load, in which each keeps its line number.
 */
export class HeldStatements {
  /** The statements, unless `isLoad`. */
  readonly statements: PlacedStatement[] = [];
  count = 0;
  /** The line on which the transaction begins. */
  readonly firstLine: number;
  /** The temporary objects that the statements create, by `keyOf`, and those that they drop. */
  readonly #created = new Set<string>();
  readonly #dropped = new Set<string>();
  /** Whether one was renamed, or a DROP of one may have been rolled back. */
  #isUncertain = false;
  #bytes = 0;
  #file: SpillFile | null = null;
  #fileBytes = 0;
  #line = 1;

  constructor(firstLine: number) {
    this.firstLine = firstLine;
  }

  get isLoad(): boolean {
    return this.#file !== null;
  }

  /** False only if the statements leave no temporary object. */
  get leavesTemporary(): boolean {
    return this.#isUncertain || this.#created.size > this.#dropped.size;
  }

  add(statement: PlacedStatement): void {
    this.statements.push(statement);
    this.count++;
    this.#noteTemporary(statement.sql);
    this.#bytes += Buffer.byteLength(statement.sql) + STATEMENT_BYTES;
    if (this.#file === null) {
      const fits = this.count <= STATEMENTS_MAX - OWN_STATEMENTS && this.#bytes <= WORK_BYTES_MAX;
      if (fits && !needsLoad(statement.sql)) return;
      this.#file = new SpillFile(join(tmpdir(), `quorlite-${randomUUID()}.sql`));
      this.#file.isPrivate = true;
    }
    if (this.#bytes >= PIECE_BYTES) this.#save();
  }

  /** Yields the file, and then removes it. */
  *pieces(): Generator<Uint8Array> {
    try {
      this.#save();
      for (let at = 0; at < this.#fileBytes; at += PIECE_BYTES) {
        const piece = Buffer.alloc(Math.min(PIECE_BYTES, this.#fileBytes - at));
        this.#file?.read(at, piece.length, piece, 0);
        yield piece;
      }
    } finally {
      this.discard();
    }
  }

  discard(): void {
    this.#file?.close();
  }

  #noteTemporary(sql: string): void {
    if (!/^(?:CREATE|DROP|ALTER|ROLLBACK)\b/i.test(sql)) return;
    const head = statementHead(tokensIn(sql));
    const key = keyOf(head);
    const isOwn = mayBeTemporary(head) && this.#created.has(key);
    const isRename = head.rest[0] === 'rename' && head.rest[1] === 'to';
    if (head.verb === 'create' && head.database === 'temp') {
      this.#created.add(key);
      this.#dropped.delete(key);
    } else if (head.verb === 'drop' && isOwn) this.#dropped.add(key);
    else if (head.verb === 'alter' && isRename) this.#isUncertain ||= isOwn;
    else if (head.verb === 'rollback') this.#isUncertain ||= this.#dropped.size > 0;
  }

  #save(): void {
    let text = '';
    for (const { sql, line } of this.statements.splice(0)) {
      text += '\n'.repeat(Math.max(0, line - this.#line)) + sql + (sql.endsWith(';') ? '' : ';');
      this.#line = Math.max(line, this.#line);
      for (let at = 0; (at = sql.indexOf('\n', at) + 1) > 0;) this.#line++;
    }
    const bytes = bytesOfText(text);
    this.#file?.write(this.#fileBytes, bytes.length, bytes, 0);
    this.#fileBytes += bytes.length;
    this.#bytes = 0;
  }
}
