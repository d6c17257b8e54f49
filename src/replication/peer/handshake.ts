import { createHmac, timingSafeEqual } from 'node:crypto';

import { ByteReader, ByteWriter, NO_BYTES, encodeText, equalBytes } from '../../base/pure/bytes.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { isPredecessor, type Predecessor, PREDECESSORS_MAX } from '../journal/lineage.ts';
import { readRole, writeRole } from '../raft/config-codec.ts';
import { type Frame, beginFrame, endFrame } from './frame.ts';
import type { Channel, Hello } from './transport.ts';

/*
 * The connection handshake between the dialling node D and the accepting node A:
 *
 *   D -> A  preamble            protocol version, channel and a nonce
 *   A -> D  preamble
 *   D -> A  hello + proof       the proof covers both preambles and the hello
 *   A -> D  welcome + proof     or refusal + proof; the proof covers the hello as well
 *   D -> A  confirm             D has verified A; the connection is now open
 *
 * A proof is an HMAC keyed with the cluster secret, or empty if there is no secret.
 * D authenticates first, so A reveals its identity only to a node that knows the secret.
 */

/** Increase this when a frame changes its meaning. Peers with another version are rejected. */
export const PROTOCOL_VERSION = 2;

/**
 * Size of the preamble, the first message on a connection. In every protocol version, it starts
 * with the text `QUORLITE` and a two-byte version number.
 */
export const PREAMBLE_BYTES = 32;

/** Maximum frame size during the handshake: enough for names, addresses and an HMAC. */
export const HANDSHAKE_BYTES_MAX: number = 16 * 1024;

/** The frame kinds that manage the connection itself: handshake steps and keepalive pings. */
export const CONNECTION_KINDS: Record<
  'hello' | 'welcome' | 'refusal' | 'confirm' | 'ping',
  number
> = { hello: 1, welcome: 2, refusal: 3, confirm: 4, ping: 5 };

/** The response to a client that connects to the peer port with another protocol. */
export const WRONG_PORT_MESSAGE =
  'quorlite: this port is for other nodes; use the client port.\r\n';

/** How the reason of a refusal begins if its proof is wrong. */
export const WRONG_SECRET = 'the remote node does not have the cluster secret of this node';

const MAGIC = encodeText('QUORLITE');
const NONCE_BYTES = 16;
const PROOF_BYTES = 32;
const SESSION_DIGITS = 16;
const CHANNELS: readonly Channel[] = ['control', 'bulk'];

const SECRET = 1;
const CLUSTER = 1;
const PROCESS = 2;
const PREDECESSORS = 4;
const SELF = 1;

/** The first message that each side sends on a new connection. */
export interface Preamble {
  readonly version: number;
  readonly channel: Channel;
  /** Whether the sender is configured with a cluster secret. */
  readonly secret: boolean;
  /** 16 cryptographically random bytes. */
  readonly nonce: Uint8Array;
}

/** Identifies a running node process. A restarted node has a different `session`. */
export interface Identity {
  readonly hello: Hello;
  /** Sixteen random hexadecimal digits, generated when the transport is created. */
  readonly session: string;
}

/** The encoded preambles of both sides. Every handshake HMAC covers them. */
export interface Transcript {
  readonly dialler: Uint8Array;
  readonly acceptor: Uint8Array;
}

/** One end of a connection. */
export type Side = keyof Transcript;

/** The reason why the accepting node rejects a connection. */
export interface Refusal {
  readonly reason: string;
  /** True if the node has dialled its own address. */
  readonly self: boolean;
}

/** Encodes a preamble. */
export function encodePreamble(preamble: Preamble): Uint8Array {
  return new ByteWriter(PREAMBLE_BYTES)
    .raw(MAGIC)
    .u16(preamble.version)
    .u8(CHANNELS.indexOf(preamble.channel))
    .u8(preamble.secret ? SECRET : 0)
    .u32(0)
    .raw(preamble.nonce)
    .copy();
}

/**
 * Decodes a preamble, or returns null if it is malformed. If the peer uses a different protocol
 * version, only the `version` field of the result is meaningful.
 */
export function decodePreamble(bytes: Uint8Array): Preamble | null {
  if (bytes.length !== PREAMBLE_BYTES || !startsLikePreamble(bytes)) return null;
  const reader = new ByteReader(bytes, MAGIC.length);
  const version = reader.u16();
  const channel = CHANNELS[reader.u8()];
  const flags = reader.u8();
  reader.u32();
  const nonce = reader.raw(NONCE_BYTES);
  if (version !== PROTOCOL_VERSION) return { version, channel: 'control', secret: false, nonce };
  if (channel === undefined || (flags & ~SECRET) !== 0) return null;
  return { version, channel, secret: flags === SECRET, nonce };
}

/** Whether the bytes received so far could be the beginning of a preamble. */
export function startsLikePreamble(bytes: Uint8Array): boolean {
  const length = Math.min(bytes.length, MAGIC.length);
  return equalBytes(bytes.subarray(0, length), MAGIC.subarray(0, length));
}

/** Encodes and signs the hello frame that the dialling node sends. */
export function encodeHello(
  identity: Identity,
  transcript: Transcript,
  secret: string | null,
): Uint8Array {
  const content = encodeIdentity(identity);
  return sign(CONNECTION_KINDS.hello, content, prove(secret, 'dialler', [content], transcript));
}

/** Verifies a hello frame. Returns the sender's identity or an error message. */
export function decodeHello(
  frame: Frame,
  transcript: Transcript,
  secret: string | null,
): Identity | string {
  if (frame.kind !== CONNECTION_KINDS.hello) return 'expected a hello frame in the handshake';
  const { content, proof } = unsign(frame.payload, secret);
  if (!proves(proof, prove(secret, 'dialler', [content], transcript))) {
    return 'the two nodes have different cluster secrets';
  }
  return decodeIdentity(content) ?? 'the hello frame of the handshake is malformed';
}

/** Encodes and signs the welcome frame with which a node accepts `hello`. */
export function encodeWelcome(
  identity: Identity,
  hello: Frame,
  transcript: Transcript,
  secret: string | null,
): Uint8Array {
  const content = encodeIdentity(identity);
  const proof = prove(secret, 'acceptor', [hello.payload, content], transcript);
  return sign(CONNECTION_KINDS.welcome, content, proof);
}

/** Verifies the response to our `hello`. Returns the sender's identity or an error message. */
export function decodeWelcome(
  frame: Frame,
  hello: Uint8Array,
  transcript: Transcript,
  secret: string | null,
): Identity | string {
  if (frame.kind !== CONNECTION_KINDS.welcome) return 'expected a welcome frame in the handshake';
  const { content, proof } = unsign(frame.payload, secret);
  if (!proves(proof, prove(secret, 'acceptor', [hello, content], transcript))) {
    return WRONG_SECRET;
  }
  return decodeIdentity(content) ?? 'the welcome frame of the handshake is malformed';
}

/** Encodes and signs a refusal frame. `hello` is the payload of the rejected hello frame. */
export function encodeRefusal(
  { reason, self }: Refusal,
  hello: Uint8Array,
  transcript: Transcript,
  secret: string | null,
): Uint8Array {
  const content = new ByteWriter()
    .u8(self ? SELF : 0)
    .text(reason)
    .copy();
  return sign(
    CONNECTION_KINDS.refusal,
    content,
    prove(secret, 'refusal', [hello, content], transcript),
  );
}

/**
 * Decodes a refusal frame, or returns null if `frame` is not one.
 *
 * If the frame's HMAC is invalid, the returned reason is prefixed with a warning. A node shuts down
 * when it recognizes certain reasons, such as `not-member`. It does not recognize a prefixed
 * reason, so a forged frame cannot shut it down.
 */
export function decodeRefusal(
  frame: Frame,
  hello: Uint8Array,
  transcript: Transcript,
  secret: string | null,
): Refusal | null {
  if (frame.kind !== CONNECTION_KINDS.refusal) return null;
  const { content, proof } = unsign(frame.payload, secret);
  const reader = new ByteReader(content);
  const flags = reader.u8();
  const reason = reader.text();
  if (!proves(proof, prove(secret, 'refusal', [hello, content], transcript))) {
    return { reason: `${WRONG_SECRET}; it reported: ${reason}`, self: false };
  }
  if (reader.failed || reader.left > 0 || (flags & ~SELF) !== 0) return null;
  return { reason, self: flags === SELF };
}

/** Encodes a frame without a payload: confirm or ping. */
export function encodeSignal(kind: number): Uint8Array {
  const writer = new ByteWriter(16);
  endFrame(writer, beginFrame(writer), { kind, flags: 0, group: 0 });
  return writer.copy();
}

/** Encodes a ping with which `side` proves that it knows `secrets`. */
export function encodePing(
  secrets: readonly string[],
  side: Side,
  transcript: Transcript,
): Uint8Array {
  const proofs = secrets.map((secret) => prove(secret, `${side} ping`, [], transcript));
  return sign(CONNECTION_KINDS.ping, NO_BYTES, Buffer.concat(proofs));
}

/** Whether the payload of a ping from `side` has the proof of `secret`. */
export function pingProves(
  payload: Uint8Array,
  secret: string,
  side: Side,
  transcript: Transcript,
): boolean {
  const expected = prove(secret, `${side} ping`, [], transcript);
  for (let at = 0; at < Math.min(payload.length, HANDSHAKE_BYTES_MAX); at += PROOF_BYTES)
    if (proves(payload.subarray(at, at + PROOF_BYTES), expected)) return true;
  return false;
}

function encodeIdentity({ hello, session }: Identity): Uint8Array {
  const { abilities = [], process, predecessors = [] } = hello;
  const flags =
    (hello.cluster === null ? 0 : CLUSTER) |
    (process === undefined ? 0 : PROCESS) |
    (predecessors.length === 0 ? 0 : PREDECESSORS);
  const writer = new ByteWriter()
    .u8(flags)
    .text(session)
    .text(hello.id)
    .text(hello.incarnation)
    .text(hello.cluster ?? '')
    .text(hello.peerAddress)
    .text(hello.clientAddress)
    .text(hello.version)
    .text(hello.founders)
    .u32(hello.entryFormat)
    .varint(hello.recovering.length);
  for (const group of hello.recovering) writer.varint(group);
  const isFollowed = abilities.length > 0 || process !== undefined || predecessors.length > 0;
  writeRole(writer, hello, isFollowed);
  if (isFollowed) writer.varint(abilities.length);
  for (const name of abilities) writer.text(name);
  if (process !== undefined)
    writer.varint(process.startedAtMs).varint(process.journalPosition ?? 0);
  if (predecessors.length > 0) writer.varint(predecessors.length);
  for (const { cluster, atMs, survivor, address } of predecessors)
    writer.text(cluster).varint(atMs).text(survivor).text(address);
  return writer.copy();
}

/** Decodes an identity, ignoring any trailing fields added by newer versions. */
function decodeIdentity(content: Uint8Array): Identity | null {
  const reader = new ByteReader(content);
  const flags = reader.u8();
  const session = reader.text();
  const [id, incarnation, cluster] = [reader.text(), reader.text(), reader.text()];
  const [peerAddress, clientAddress] = [reader.text(), reader.text()];
  const [version, founders, entryFormat] = [reader.text(), reader.text(), reader.u32()];
  const recovering: GroupId[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    recovering.push(reader.varint());
  }
  const role = readRole(reader);
  const abilities: string[] = [];
  for (let left = reader.left > 0 ? reader.varint() : 0; left > 0 && !reader.failed; left--)
    abilities.push(reader.text());
  const process =
    (flags & PROCESS) === 0
      ? null
      : { startedAtMs: reader.varint(), journalPosition: reader.varint() || null };
  const predecessors = (flags & PREDECESSORS) === 0 ? [] : readPredecessors(reader);
  if (reader.failed || predecessors === null) return null;
  if (id === '' || session.length !== SESSION_DIGITS) return null;
  return {
    session,
    hello: {
      id,
      incarnation,
      cluster: (flags & CLUSTER) === 0 ? null : cluster,
      peerAddress,
      clientAddress,
      ...role,
      version,
      founders,
      entryFormat,
      recovering,
      ...(abilities.length === 0 ? {} : { abilities }),
      ...(process === null ? {} : { process }),
      ...(predecessors.length === 0 ? {} : { predecessors }),
    },
  };
}

/** Returns null if the list is too long or invalid. */
function readPredecessors(reader: ByteReader): Predecessor[] | null {
  const length = reader.varint();
  if (length > PREDECESSORS_MAX) return null;
  const predecessors = Array.from({ length }, () => ({
    cluster: reader.text(),
    atMs: reader.varint(),
    survivor: reader.text(),
    address: reader.text(),
  }));
  return predecessors.every(isPredecessor) ? predecessors : null;
}

function sign(kind: number, content: Uint8Array, proof: Uint8Array): Uint8Array {
  const writer = new ByteWriter();
  const at = beginFrame(writer);
  writer.raw(content).raw(proof);
  endFrame(writer, at, { kind, flags: 0, group: 0 });
  return writer.copy();
}

/** Splits a payload into its message and the fixed-length HMAC at its end. */
function unsign(
  payload: Uint8Array,
  secret: string | null,
): { readonly content: Uint8Array; readonly proof: Uint8Array } {
  const at = payload.length - (secret === null ? 0 : PROOF_BYTES);
  if (at < 0) return { content: payload, proof: NO_BYTES };
  return { content: payload.subarray(0, at), proof: payload.subarray(at) };
}

/** Computes a handshake HMAC. The label prevents replaying one side's HMAC as the other's. */
function prove(
  secret: string | null,
  label: Side | `${Side} ping` | 'refusal',
  content: readonly Uint8Array[],
  transcript: Transcript,
): Uint8Array {
  if (secret === null) return NO_BYTES;
  const mac = createHmac('sha256', secret);
  mac.update(`quorlite peer ${label}\n`).update(transcript.dialler).update(transcript.acceptor);
  for (const bytes of content) mac.update(bytes);
  return new Uint8Array(mac.digest());
}

function proves(proof: Uint8Array, expected: Uint8Array): boolean {
  return proof.length === expected.length && timingSafeEqual(proof, expected);
}
