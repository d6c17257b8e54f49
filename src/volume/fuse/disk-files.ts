/** Real files, by the paths and with the attributes of a volume. */

import fs from 'node:fs';

import { MODE } from '../core/inode.ts';
import { type Attributes, storableTime } from '../core/protocol.ts';

/** Returns where a path of a volume is under `root`. Its bytes need not be UTF-8. */
export function pathUnder(root: Buffer | string, path: string): Buffer {
  return Buffer.concat([Buffer.from(root), Buffer.from(`/${path}`, 'latin1')]);
}

/** Returns the attributes of a file, or of a symbolic link itself. */
export function attributesAt(file: Buffer | string): Attributes {
  const found = fs.lstatSync(file, { bigint: true });
  return {
    ino: Number(found.ino),
    mode: Number(found.mode),
    uid: Number(found.uid),
    gid: Number(found.gid),
    links: Number(found.nlink),
    size: found.isDirectory() ? 0 : Number(found.size),
    device: Number(found.rdev),
    atimeNs: storableTime(found.atimeNs),
    mtimeNs: storableTime(found.mtimeNs),
    ctimeNs: storableTime(found.ctimeNs),
    target: found.isSymbolicLink() ? fs.readlinkSync(file, 'latin1') : null,
  };
}

/** Converts a path with a character for each byte. ASCII stays text, which node:fs takes faster. */
export function systemPathOf(file: string): Buffer | string {
  return /[\u0080-\u00ff]/.test(file) ? Buffer.from(file, 'latin1') : file;
}

/** Gives a file its mode and times, and as root its owner. It follows no symbolic link. */
export function applyAttributes(file: Buffer, attributes: Attributes): void {
  if (process.geteuid?.() === 0) fs.lchownSync(file, attributes.uid, attributes.gid);
  applyModeAndTimes(file, attributes);
}

/** Like `applyAttributes`, without the owner. */
export function applyModeAndTimes(
  file: Buffer,
  { mode, atimeNs, mtimeNs, target }: Attributes,
): void {
  if (target === null) fs.chmodSync(file, mode & MODE.permissions);
  // Node takes a negative number for the present time, but not its text.
  fs.lutimesSync(
    file,
    String(Number(atimeNs / 1000n) / 1e6),
    String(Number(mtimeNs / 1000n) / 1e6),
  );
}
