/** The file `scrub.json`. docs/internals/formats.md describes it. */

import { decodeStateFile, encodeStateFile } from '../../base/disk/state-file.ts';
import type { DamageReport } from './report.ts';

const FORMAT = 1;

/** Where a pass stands. */
export interface PassCursor {
  readonly kind: string;
  readonly item: string;
  readonly position: string;
  /** What the pass has cost so far, in bytes. */
  readonly cost: number;
  /** Why it has left something out, or null. */
  readonly problem: string | null;
}

/** Parts of an item that await a repair. */
export interface StoredSuspicion {
  readonly kind: string;
  readonly item: string;
  readonly parts: readonly string[];
  /** Null until an attempt has confirmed it. */
  readonly damage: DamageReport | null;
}

/** What the scrubber keeps across a restart. */
export interface ScrubState {
  /** Null between two passes. */
  readonly cursor: PassCursor | null;
  /** The last whole pass: the cluster's time at its end, and its cost. */
  readonly last: { readonly endedMs: number; readonly cost: number } | null;
  readonly suspicions: readonly StoredSuspicion[];
}

/** Returns the bytes of the file. */
export function encodeScrubState(state: ScrubState): Uint8Array {
  return encodeStateFile(FORMAT, state);
}

/** Returns null if the bytes are damaged, or have another format. */
export function decodeScrubState(bytes: Uint8Array): ScrubState | null {
  return decodeStateFile(FORMAT, bytes) as ScrubState | null;
}
