/** One name of an upload, as JSON. No kernel has checked what a client sends. */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { isCount } from '../../../sqlite/request/volume-setting-types.ts';
import { isWellFormedAcl } from '../../core/acl.ts';
import { MODE } from '../../core/inode.ts';
import { type Attributes, storableTime } from '../../core/protocol.ts';
import { isAcl, type Xattrs } from '../../core/xattrs.ts';
import type { SourceEntry } from '../../tables/local-folder.ts';

/** An entry without its content. */
export type UploadedEntry = Omit<SourceEntry, 'read'>;

type Fields = Readonly<Record<string, unknown>>;

/** As in Linux. */
const NAME_BYTES_MAX = 255;
const PATH_BYTES_MAX = 4095;
const U32_MAX = 2 ** 32 - 1;

const IDENTITY_LENGTH_MAX = 64;

/** The others are pipes, devices and sockets. */
const TYPES = [MODE.file, MODE.directory, MODE.symlink, 0o10_000, 0o20_000, 0o60_000, 0o140_000];

/** Returns what `parseEntry` takes. */
export function describeEntry(entry: UploadedEntry): Fields {
  const { path, identity, isDatabase, isSqlite } = entry;
  const { mode, uid, gid, size, device, target, atimeNs, mtimeNs, ctimeNs } = entry.attributes;
  const times = { atimeNs: String(atimeNs), mtimeNs: String(mtimeNs), ctimeNs: String(ctimeNs) };
  const xattrs = Object.fromEntries(
    [...entry.xattrs].map(([name, value]) => [name, Buffer.from(value).toString('base64')]),
  );
  const attributes = { mode, uid, gid, size, device, target, ...times };
  return { path, ...attributes, xattrs, identity, isDatabase, isSqlite };
}

/** @throws {QuorliteError} `invalid-request` unless a file system could have the entry */
export function parseEntry(fields: Fields): UploadedEntry {
  const { path, identity, isDatabase, isSqlite, xattrs } = fields;
  const attributes = parseAttributes(fields);
  const type = attributes.mode & MODE.type;
  check(path === '' || (isBytes(path, PATH_BYTES_MAX) && path.split('/').every(isName)), 'path');
  check(identity === null || isBytes(identity, IDENTITY_LENGTH_MAX), 'identity');
  check(identity === null || type !== MODE.directory, 'identity');
  check(isDatabase === false || (isDatabase === true && type === MODE.file), 'isDatabase');
  check(typeof isSqlite === 'boolean', 'isSqlite');
  return { path, attributes, xattrs: parseXattrs(xattrs), identity, isDatabase, isSqlite };
}

/** Returns the error for any such mistake. */
export function malformedUpload(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `the upload is malformed: ${reason}`);
}

function parseAttributes(fields: Fields): Attributes {
  const { mode, uid, gid, size, device, target } = fields;
  check(isCount(mode, MODE.type | MODE.permissions) && TYPES.includes(mode & MODE.type), 'mode');
  check(isCount(uid, U32_MAX) && isCount(gid, U32_MAX), 'owner');
  check(isCount(size, Number.MAX_SAFE_INTEGER), 'size');
  check(isCount(device, U32_MAX), 'device');
  check(target === null || isBytes(target, PATH_BYTES_MAX), 'target');
  check((target !== null) === ((mode & MODE.type) === MODE.symlink), 'target');
  const atimeNs = parseTime(fields['atimeNs']);
  const mtimeNs = parseTime(fields['mtimeNs']);
  const ctimeNs = parseTime(fields['ctimeNs']);
  // The volume numbers its inodes, and counts their links.
  return { ino: 0, links: 0, mode, uid, gid, size, device, target, atimeNs, mtimeNs, ctimeNs };
}

function parseTime(text: unknown): bigint {
  check(typeof text === 'string' && /^-?\d{1,19}$/.test(text), 'time');
  return storableTime(BigInt(text));
}

function parseXattrs(given: unknown): Xattrs {
  check(typeof given === 'object' && given !== null, 'xattrs');
  const xattrs = new Map<string, Uint8Array>();
  for (const [name, text] of Object.entries(given)) {
    check(isBytes(name, NAME_BYTES_MAX) && typeof text === 'string', 'xattrs');
    const value = new Uint8Array(Buffer.from(text, 'base64'));
    check(!isAcl(name) || isWellFormedAcl(value), 'ACL');
    xattrs.set(name, value);
  }
  return xattrs;
}

function isName(name: string): boolean {
  return name.length <= NAME_BYTES_MAX && !/^\.{0,2}$/.test(name);
}

/** Whether `text` is not empty, and each character stands for a byte other than 0. */
function isBytes(text: unknown, lengthMax: number): text is string {
  if (typeof text !== 'string' || text === '' || text.length > lengthMax) return false;
  return !text.includes('\0') && !/[\u0100-\uffff]/.test(text);
}

function check(isValid: boolean, field: string): asserts isValid {
  if (!isValid) throw malformedUpload(`an entry has an invalid ${field}`);
}
