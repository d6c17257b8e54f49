/** Reads the bytes of an export, without the code that a mount or the command uses for it. */

import { MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { ByteReader, decodeText } from '../../../src/base/pure/bytes.ts';
import { PageFile } from '../../../src/database/history/page-file.ts';
import { PAGE_BYTES, ROOT } from '../../../src/volume/core/protocol.ts';
import { decodeXattrs } from '../../../src/volume/core/xattrs.ts';
import { withMetadataSql } from '../../../src/volume/past/metadata-sql.ts';
import type { SnapshotManifest } from '../../../src/volume/past/snapshot-bytes.ts';
import { BLOCK_BITS, BLOCK_BYTES } from '../../../src/volume/tables/metadata-schema.ts';
import { Content, type Folder, type ModelInode } from '../../volume/folder.ts';
import { modelXattrsOf } from '../../volume/xattrs.ts';

type InodeRow = [
  ino: number,
  mode: number,
  uid: number,
  size: number,
  target: string | null,
  token: string | null,
];

const INODES = `SELECT json_group_array(json_array(ino, mode, uid, size,
  nullif(hex(target), ''), token)) FROM inode`;

const PATHS = `WITH RECURSIVE down(path, ino) AS (SELECT '', ${ROOT}
    UNION ALL SELECT path || '/' || name, entry.ino FROM down JOIN entry ON parent = down.ino)
  SELECT json_group_array(json_array(substr(hex(path), 3), ino)) FROM down WHERE path <> ''`;

const BLOCK = `SELECT hex(data) FROM block WHERE id = (?1 << ${BLOCK_BITS}) + ?2`;

/** Returns the folder in a snapshot. */
export function exportedFolder(pieces: readonly Uint8Array[]): Folder {
  const { databases, contents } = partsIn(new ByteReader(Buffer.concat(pieces)));
  const folder = must(databases.get(''), () => 'The export lacks the folder');
  using pages = new PageFile(new MemoryDisk(), '/pages');
  pages.fill(1, folder);
  pages.pageCount = folder.length / PAGE_BYTES;
  return withMetadataSql(pages, (run) => {
    const rows = JSON.parse(String(run(INODES))) as InodeRow[];
    const hasXattrs = run('SELECT CAST(format AS TEXT) FROM volume') !== '1';
    const inodes = rows.map(([ino, mode, uid, size, hexTarget, token]): ModelInode => {
      const target = hexTarget && nameOf(hexTarget);
      const stored = hasXattrs
        ? run('SELECT hex(data) FROM xattr WHERE ino = ?', BigInt(ino))
        : null;
      const xattrs = stored === null ? {} : modelXattrsOf(decodeXattrs(Buffer.from(stored, 'hex')));
      let content = new Content();
      // A database that is missing shows as an empty file.
      if (token !== null)
        return {
          mode,
          uid,
          target,
          xattrs,
          content: content.written(0, databases.get(token) ?? new Uint8Array()),
        };
      for (let at = 0; at * BLOCK_BYTES < size; at++) {
        const hex = run(BLOCK, BigInt(ino), BigInt(at));
        if (hex !== null) content = content.written(at * BLOCK_BYTES, Buffer.from(hex, 'hex'));
      }
      for (const one of contents)
        if (one.ino === ino) content = content.written(one.start, one.data);
      return { mode, uid, target, xattrs, content: content.resized(size) };
    });
    const paths = JSON.parse(String(run(PATHS))) as [string, number][];
    const names = new Map(
      paths.map(([path, ino]) => [nameOf(path), rows.findIndex((row) => row[0] === ino)]),
    );
    return { names, inodes, handles: new Map() };
  });
}

function partsIn(reader: ByteReader) {
  const contents: { ino: number; start: number; data: Uint8Array }[] = [];
  const databases = new Map<string, Uint8Array>();
  while (reader.left > 0) {
    const manifest = JSON.parse(decodeText(reader.raw(reader.u32()))) as SnapshotManifest;
    for (const { token, bytes } of manifest.databases) databases.set(token, reader.raw(bytes));
    const { content } = manifest;
    if (content?.kind === 'lost') throw new Error(`The export lacks a file: ${content.reason}`);
    if (content !== undefined) contents.push({ ...content, data: reader.raw(content.bytes) });
  }
  return { databases, contents };
}

function nameOf(hex: string): string {
  return Buffer.from(hex, 'hex').toString('latin1');
}
