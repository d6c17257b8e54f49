/**
 * What a node without a copy of a database sends to a node with one, and gets back. Each message is
 * a text with JSON, followed by bytes.
 */

import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { type ErrorCode, type MissingChanges, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { PullRequest } from '../replicas/pull.ts';
import type { ChangesRequest } from '../requests/changes.ts';
import type { BackupRequest, DatabaseStatus, ReadRequest } from '../requests/request.ts';

/** JSON and bytes. */
export interface Message<Head> {
  readonly head: Head;
  readonly bytes: Uint8Array;
}

type Asked<Request> = Omit<Request, 'caller' | 'timeoutMs'>;

/** What is asked of a database. A write, a read and a header are in the bytes. */
export type Errand =
  | { readonly kind: 'execute' | 'catch up' | 'replies' | 'compact' }
  | {
      readonly kind: 'query';
      readonly bounds: Pick<ReadRequest, 'freshnessMs' | 'isFreshnessStrict' | 'maxLag'>;
      readonly isStreamed: boolean;
    }
  | { readonly kind: 'abandon'; readonly transaction: string }
  | { readonly kind: 'nodes'; readonly pingMs: number }
  | { readonly kind: 'transfer'; readonly to: NodeId | null }
  | { readonly kind: 'verify'; readonly full: boolean }
  | { readonly kind: 'header'; readonly least: Index }
  | { readonly kind: 'copy'; readonly gap: number }
  | { readonly kind: 'backup'; readonly request: Asked<BackupRequest> }
  | { readonly kind: 'pull'; readonly request: Asked<PullRequest> }
  | { readonly kind: 'changes'; readonly request: Omit<ChangesRequest, 'caller'> };

/** The head of a request. */
export interface Question {
  readonly group: GroupId;
  readonly epoch: number;
  readonly timeoutMs: number;
  /** The number with which pieces of a long answer come back. */
  readonly ticket: number;
  readonly errand: Errand;
}

/** The head of an answer. It has a `value` or an `error`. */
export interface Told {
  readonly leader: NodeId | null;
  readonly value?: unknown;
  readonly error?: {
    readonly code: ErrorCode;
    readonly message: string;
    readonly reason?: MissingChanges | undefined;
  };
}

/** The head of a piece. The first piece of a backup or of pages has a `value`. */
export interface Piece {
  readonly ticket: number;
  readonly value?: unknown;
}

/** The value of a write or a read. `session` comes from `sessionText`. */
export interface RelayedReply {
  readonly index: Index;
  readonly servedBy: string;
  readonly transaction: string | null;
  readonly session?: string | undefined;
  /** The output of `extensionText`. */
  readonly extension?: string | undefined;
}

/** The value of `catch up` and of `replies`. */
export interface Facts {
  readonly status: Pick<
    DatabaseStatus,
    'term' | 'lastIndex' | 'commitIndex' | 'appliedIndex' | 'changedIndex' | 'databaseBytes'
  >;
  readonly pragmas: number;
  readonly lastWrite: Index;
}

/** The value of the first piece of pages. */
export type PagesHead = Pick<PageUpdate, 'revision' | 'pageCount' | 'pages'>;

/** Encodes a message. */
export function encodeMessage({ head, bytes }: Message<object>): Uint8Array {
  const text = JSON.stringify(head);
  return new ByteWriter(text.length + bytes.length + 8).text(text).raw(bytes).view();
}

/** Decodes a message of another node. @throws {QuorliteError} `wrong-version` if it is malformed */
export function decodeMessage<Head>(body: Uint8Array): Message<Head> {
  const reader = new ByteReader(body);
  try {
    return { head: JSON.parse(reader.text()) as Head, bytes: reader.raw(reader.left) };
  } catch (cause) {
    throw new QuorliteError('wrong-version', 'Malformed message from another node', { cause });
  }
}
