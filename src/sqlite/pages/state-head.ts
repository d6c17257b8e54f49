/**
 * The *head* with which version 2 of `main.state` begins. It names the file's last valid byte and
 * checksum, so a file that has lost its end is damaged, and is never taken for an older one.
 */

import { checksum } from '../../base/disk/crc.ts';
import { ByteReader, ByteWriter, encodeText, equalBytes } from '../../base/pure/bytes.ts';
import { APPENDED_VERSION } from './state-record.ts';

/** The length of a head. */
export const STATE_HEAD_BYTES = 54;

/** How many bytes of the metadata `peekStateFile` returns. */
export const PEEKED_BYTES = 8;

const MAGIC = encodeText('quorlsth');

/** What a head says about its file. */
export interface StateHead {
  /** The position at which the complete state ends, and the increments begin. */
  readonly baseEnd: number;
  /** Any bytes from this position on belong to a checkpoint that has not finished. */
  readonly end: number;
  readonly increments: number;
  /** The checksum in the record before `end`, which depends on all earlier bytes. */
  readonly sum: number;
  /** The log index and the first bytes of the metadata, as of that record. */
  readonly index: number;
  readonly metadataStart: Uint8Array;
}

/** Whether the checkpoint with this head has appended to its file, instead of replacing it. */
export function hasIncrements(head: StateHead | null): head is StateHead {
  return head !== null && head.increments > 0;
}

/** Returns the `STATE_HEAD_BYTES` bytes of a head. */
export function encodeStateHead(head: StateHead): Uint8Array {
  const writer = new ByteWriter(STATE_HEAD_BYTES).raw(MAGIC).u16(APPENDED_VERSION);
  writer.u53(head.baseEnd).u53(head.end).u32(head.increments).u32(head.sum).u53(head.index);
  writer.raw(head.metadataStart).raw(new Uint8Array(PEEKED_BYTES - head.metadataStart.length));
  return writer.u32(checksum(writer.view())).view();
}

/** Returns null unless `bytes` are an intact head of this version. */
export function decodeStateHead(bytes: Uint8Array): StateHead | null {
  const reader = new ByteReader(bytes, MAGIC.length + 2);
  const head = {
    baseEnd: reader.u53(),
    end: reader.u53(),
    increments: reader.u32(),
    sum: reader.u32(),
    index: reader.u53(),
    metadataStart: reader.raw(PEEKED_BYTES),
  };
  return !reader.failed && equalBytes(bytes, encodeStateHead(head)) ? head : null;
}
