import { decodeText, encodeText } from '../../src/base/pure/bytes.ts';
import type { Changes } from './cells.ts';
import { hashData } from './hash-data.ts';
import { paddingOf } from './model.ts';

/** A log entry of the model state machine. It is stored as JSON. */
export interface ModelEntry {
  /** Digest of the state that the entry must be applied to. */
  readonly on: string;
  /** Whether this is the first entry of a transaction. */
  readonly begins: boolean;
  /** Whether this is the last entry of a transaction. Most transactions have only one entry. */
  readonly ends: boolean;
  /** Whether each node saves a hash of its data after this entry, so the nodes can be compared. */
  readonly holds: boolean;
  readonly changes: Changes;
}

/** The digest of the initial state. */
export const FIRST_DIGEST = '00000000';

const decoded = new WeakMap<Uint8Array, ModelEntry>();

/** Encodes an entry. Some are padded, so that power losses produce a variety of torn writes. */
export function encodeModelEntry(entry: ModelEntry): Uint8Array {
  const text = JSON.stringify(entry);
  const inserted = entry.changes.find(([cell]) => cell.startsWith('i/'))?.[0];
  if (inserted === undefined) return encodeText(text);
  return encodeText(text.padEnd(paddingOf(Number(inserted.slice(2)))));
}

/** Decodes an entry. The result is cached, since every simulated node decodes the same `data`. */
export function decodeModelEntry(data: Uint8Array): ModelEntry {
  const known = decoded.get(data);
  if (known !== undefined) return known;
  const entry = JSON.parse(decodeText(data)) as ModelEntry;
  decoded.set(data, entry);
  return entry;
}

/**
 * Returns the database digest after the entry `data` is applied. Hashing the entry is enough,
 * because it contains the previous digest.
 */
export function modelDigestOf(data: Uint8Array): string {
  return hashData(data).toString(16).padStart(8, '0');
}
