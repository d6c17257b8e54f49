/** Messages without bytes as JSON, which costs a third of V8's serialization. */

import type { Message, MetadataChange, UpdateMessage } from '../core/protocol.ts';

type Changes = Extract<Message, { kind: 'changes' }>;

/** These have only numbers and text. */
const PLAIN_KINDS: ReadonlySet<MetadataChange['kind']> = new Set([
  'link',
  'unlink',
  'remove',
  'cut',
]);

/** Returns null if JSON cannot hold the message. */
export function jsonOfMessage(message: Changes | UpdateMessage): string | null {
  if (message.kind === 'update') return JSON.stringify(message);
  if (!message.changes.every(fitsJson)) return null;
  const changes = message.changes.map((change) => withTimes(change, String));
  return JSON.stringify({ ...message, changes });
}

/** The inverse of `jsonOfMessage`. */
export function messageOfJson(json: string): Message {
  const message = JSON.parse(json) as Changes | UpdateMessage;
  if (message.kind === 'update') return message;
  return { ...message, changes: message.changes.map((change) => withTimes(change, BigInt)) };
}

function fitsJson(change: MetadataChange): boolean {
  return change.kind === 'inode' ? change.inode.database === null : PLAIN_KINDS.has(change.kind);
}

/** Converts the times of an inode. They travel as text, because they have 64 bits. */
function withTimes<Time>(change: MetadataChange, convert: (time: bigint | string) => Time) {
  if (change.kind !== 'inode') return change;
  const { inode } = change;
  const atimeNs = convert(inode.atimeNs);
  const mtimeNs = convert(inode.mtimeNs);
  const ctimeNs = convert(inode.ctimeNs);
  return { ...change, inode: { ...inode, atimeNs, mtimeNs, ctimeNs } };
}
