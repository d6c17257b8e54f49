/**
 * A script runs on the leader as an interactive transaction, one part in each request. Such a
 * request is marked with `Work.isScript`, and has one statement, whose parameters are the part.
 * Its text says what the request does to the transaction.
 */

import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { isBytes } from '../../base/pure/realms.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';
import { readTyped } from '../result/typed-reader.ts';
import type { Work } from './command.ts';

/** The next bytes of a script. A part can end anywhere. */
export interface ScriptPart {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
  /** Whether FTS3 and FTS4 tables become FTS5 tables after the last part. */
  readonly convertsFts: boolean;
}

/** Why a script has changed nothing. */
export interface ScriptFailure {
  readonly error: string;
  readonly line?: number;
}

/** How a script has ended. */
export type ScriptOutcome =
  | ScriptFailure
  | {
      /** These two describe the last statement that changed rows. The rowid is in decimal. */
      readonly lastInsertRowid: string;
      readonly rowsAffected: number;
      readonly warnings: readonly string[];
      /** Set if it ran in the session of its request, which a leader of release 0.8 ignores. */
      readonly isInSession?: true;
    };

const FORMAT = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });

/** Returns the request for a part. The first part cannot be the last. */
export function workOfPart({ bytes, isLast, convertsFts }: ScriptPart, isFirst: boolean): Work {
  const sql = `${isFirst ? 'BEGIN' : isLast ? 'COMMIT' : 'CONTINUE'} A SCRIPT`;
  const positional = [bytes, BigInt(isLast), BigInt(convertsFts)];
  const statements = [{ sql, positional, named: [] }];
  return { statements, transaction: false, rows: false, format: FORMAT, isScript: true };
}

/** Reverses `workOfPart`. */
export function partOfWork({ statements }: Work): ScriptPart {
  const [bytes, isLast, convertsFts] = statements[0]?.positional ?? [];
  return {
    bytes: isBytes(bytes) ? bytes : NO_BYTES,
    isLast: isLast === 1n,
    convertsFts: convertsFts === 1n,
  };
}

/** Encodes the results of a part as JSON. They are null if the script goes on. */
export function encodeOutcome(outcome: ScriptOutcome | null): Uint8Array {
  return encodeText(JSON.stringify({ outcome }));
}

/** Reverses `encodeOutcome`. A request that could not run has ordinary results with an error. */
export function decodeOutcome(results: Uint8Array): ScriptOutcome | null {
  if (results[0] === 0x7b)
    return (JSON.parse(decodeText(results)) as { readonly outcome: ScriptOutcome | null }).outcome;
  const [result] = readTyped(results, false);
  return { error: result?.kind === 'error' ? result.message : 'the leader gave no result' };
}
