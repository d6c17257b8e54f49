/** The notes that carry proxied connections between nodes. See docs/internals/wire.md. */

import type { HostPort } from '../../base/pure/address.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Address } from '../../base/pure/ids.ts';

/** What a client has connected to, and from where. */
export interface ProxyRequest {
  readonly target: Address;
  readonly client: HostPort;
  readonly listener: HostPort;
}

/** One step of a stream. */
export type StreamStep =
  | { readonly kind: 'open'; readonly request: ProxyRequest }
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  /** The receiver has passed data of this cost on. */
  | { readonly kind: 'credit'; readonly cost: number }
  | { readonly kind: 'reset'; readonly reason: string }
  | { readonly kind: 'opened' }
  | { readonly kind: 'end' };

/** A step, and where it belongs. */
export interface StreamNote {
  /** Even if the sender has opened the stream. The other node uses the next number for it. */
  readonly stream: number;
  /** How many notes of this stream the sender has sent before. */
  readonly sequence: number;
  readonly step: StreamStep;
}

const VERSION = 1;
const KINDS = ['open', 'opened', 'data', 'credit', 'end', 'reset'] as const;
const HEAD_BYTES_MAX = 18;

/** An IP address needs no other characters, and others must not reach a PROXY header. */
const IP_ADDRESS = /^[\da-f.:]{2,45}$/;

/**
 * Returns the target of an `open`, for the command on an attached volume or for `quorlite run`.
 */
export function qualifiedTarget(target: Address, volume: string | null): string {
  return volume === null ? target : `volume ${volume}: ${target}`;
}

/** Returns the body of a note. */
export function encodeStreamNote({ stream, sequence, step }: StreamNote): Uint8Array {
  const writer = new ByteWriter(HEAD_BYTES_MAX + (step.kind === 'data' ? step.bytes.length : 0));
  writer.u8(VERSION).u8(KINDS.indexOf(step.kind)).varint(stream).varint(sequence);
  if (step.kind === 'data') writer.raw(step.bytes);
  else if (step.kind === 'credit') writer.varint(step.cost);
  else if (step.kind === 'reset') writer.text(step.reason);
  else if (step.kind === 'open') {
    const { target, client, listener } = step.request;
    writer.text(target);
    for (const { host, port } of [client, listener]) writer.text(host).u16(port);
  }
  return writer.view();
}

/** Returns null if the body is malformed, or of another version. */
export function decodeStreamNote(body: Uint8Array): StreamNote | null {
  const reader = new ByteReader(body);
  const version = reader.u8();
  const kind = KINDS[reader.u8()];
  if (version !== VERSION || kind === undefined) return null;
  const note = { stream: reader.varint(), sequence: reader.varint(), step: readStep(kind, reader) };
  return reader.failed || reader.left > 0 ? null : note;
}

function readStep(kind: StreamStep['kind'], reader: ByteReader): StreamStep {
  if (kind === 'data') return { kind, bytes: reader.raw(reader.left) };
  if (kind === 'credit') return { kind, cost: reader.varint() };
  if (kind === 'reset') return { kind, reason: reader.text() };
  if (kind !== 'open') return { kind };
  const target = reader.text();
  return { kind, request: { target, client: readAddress(reader), listener: readAddress(reader) } };
}

function readAddress(reader: ByteReader): HostPort {
  const host = reader.text();
  if (!IP_ADDRESS.test(host)) reader.fail();
  return { host, port: reader.u16() };
}
