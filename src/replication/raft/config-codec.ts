import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { MemberRole } from '../../base/pure/role.ts';
import { type Config, type Departed, type Member, PLAIN_ROLE } from './config.ts';

/**
 * Version of the configuration encoding. The decoder rejects other versions. A new field needs no
 * new version if it goes at the end of the configuration or of a member, because older nodes ignore
 * trailing bytes.
 */
const CONFIG_FORMAT = 1;

/** A role is encoded as its index in this list. */
const MEMBER_ROLES: readonly MemberRole[] = ['voter', 'replica', 'standby', 'witness', 'leaving'];

/** Maximum length of a decoded list, so that malicious input cannot exhaust memory. */
const NAMES_MAX = 10_000;

/** A configuration without members, used by a node that has not been added to a group yet. */
export const EMPTY_CONFIG: Config = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  members: [],
};

/** Encodes a configuration for storage in the log, the journal or a snapshot. */
export function encodeConfig(config: Config): Uint8Array {
  const writer = new ByteWriter().u8(CONFIG_FORMAT);
  writeNames(writer, config.voters);
  writeNames(writer, config.votersOutgoing);
  writeNames(writer, config.learners);
  writeNames(writer, config.learnersNext);
  writer.u8(config.autoLeave ? 1 : 0).varint(config.members.length);
  for (const member of config.members) {
    const { id, incarnation, peerAddress, clientAddress } = member;
    const fields = new ByteWriter().text(id).text(incarnation);
    fields.text(peerAddress).text(clientAddress);
    writeRole(fields, member);
    writer.blob(fields.view());
  }
  const { departed = [] } = config;
  if (departed.length > 0) writer.varint(departed.length);
  for (const { id, incarnation } of departed) writer.text(id).text(incarnation);
  return writer.copy();
}

/** Decodes a configuration. Returns null if it is malformed or has another format version. */
export function decodeConfig(bytes: Uint8Array): Config | null {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== CONFIG_FORMAT) return null;
  const config: Config = {
    voters: readNames(reader),
    votersOutgoing: readNames(reader),
    learners: readNames(reader),
    learnersNext: readNames(reader),
    autoLeave: reader.u8() === 1,
    members: readMembers(reader),
    ...(reader.left > 0 && { departed: readDeparted(reader) }),
  };
  return reader.failed ? null : config;
}

function writeNames(writer: ByteWriter, names: readonly string[]): void {
  writer.varint(names.length);
  for (const name of names) writer.text(name);
}

function readNames(reader: ByteReader): string[] {
  return readMany(reader, () => reader.text());
}

function readMembers(reader: ByteReader): Member[] {
  return readMany(reader, () => {
    const fields = new ByteReader(reader.blob());
    const member: Member = {
      id: fields.text(),
      incarnation: fields.text(),
      peerAddress: fields.text(),
      clientAddress: fields.text(),
      ...readRole(fields),
    };
    if (fields.failed) reader.fail();
    return member;
  });
}

function readDeparted(reader: ByteReader): Departed[] {
  return readMany(reader, () => ({ id: reader.text(), incarnation: reader.text() }));
}

/**
 * Writes a member's role and zone. Writes nothing for a voter without a zone, which keeps the
 * encoding identical to that of older versions.
 */
export function writeRole(
  writer: ByteWriter,
  { role, zone }: Pick<Member, 'role' | 'zone'>,
  isFollowed: boolean = false,
): void {
  // A reader takes the end of the bytes for a plain voter.
  if (role === 'voter' && zone === '' && !isFollowed) return;
  writer.u8(MEMBER_ROLES.indexOf(role)).text(zone);
}

/** Reads a member's role and zone. An unknown role is read as a non-voting replica. */
export function readRole(reader: ByteReader): Pick<Member, 'role' | 'zone'> {
  if (reader.left === 0) return PLAIN_ROLE;
  const role = MEMBER_ROLES[reader.u8()] ?? 'replica';
  return { role, zone: reader.text() };
}

function readMany<T>(reader: ByteReader, read: () => T): T[] {
  const count = reader.varint();
  if (count > NAMES_MAX) reader.fail();
  const items: T[] = [];
  while (items.length < count && !reader.failed) items.push(read());
  return items;
}
