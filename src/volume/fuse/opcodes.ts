import type { CallKind } from '../core/figures.ts';

/** The numbers of FUSE's requests. */
export const OPCODE = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  setxattr: 21,
  getxattr: 22,
  listxattr: 23,
  removexattr: 24,
  flush: 25,
  init: 26,
  opendir: 27,
  readdir: 28,
  releasedir: 29,
  fsyncdir: 30,
  create: 35,
  interrupt: 36,
  notifyReply: 41,
  batchForget: 42,
  fallocate: 43,
  rename2: 45,
  lseek: 46,
} as const;

/** Where each request on a name in a directory has that name. */
export const NAME_AT: ReadonlyMap<number, number> = new Map([
  [OPCODE.lookup, 0],
  [OPCODE.symlink, 0],
  [OPCODE.mknod, 16],
  [OPCODE.mkdir, 8],
  [OPCODE.unlink, 0],
  [OPCODE.rmdir, 0],
  [OPCODE.rename, 8],
  [OPCODE.link, 8],
  [OPCODE.create, 16],
  [OPCODE.rename2, 16],
]);

const OPCODES_OF: readonly (readonly [CallKind, ...(keyof typeof OPCODE)[]])[] = [
  ['write', 'write', 'fallocate'],
  ['sync', 'fsync', 'fsyncdir'],
  ['close', 'flush'],
  ['create', 'create', 'mkdir', 'mknod', 'symlink', 'link'],
  ['remove', 'unlink', 'rmdir'],
  ['rename', 'rename', 'rename2'],
  ['attributes', 'setattr', 'setxattr', 'removexattr'],
  ['open', 'open'],
  ['read', 'read', 'readlink'],
  ['list', 'readdir'],
  ['stat', 'lookup', 'getattr', 'getxattr', 'listxattr', 'statfs'],
];

const KINDS = new Map<number, CallKind>(
  OPCODES_OF.flatMap(([kind, ...names]) => names.map((name) => [OPCODE[name], kind] as const)),
);

/** Returns the kind under which a request is counted, unless it is a commit. */
export function callKindOf(opcode: number): CallKind {
  return KINDS.get(opcode) ?? 'other';
}
