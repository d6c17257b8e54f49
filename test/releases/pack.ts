// A pack is a directory in one Brotli file: a line of JSON that lists the entries, followed by the
// bytes of the files. Brotli's window spans the files, so the copies of three nodes cost little.

import * as fs from 'node:fs';
import { join, sep } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

interface Entry {
  readonly path: string;
  readonly mode: number;
  /** Absent for a directory. The zeros at the end of a file, most of a journal, are not stored. */
  readonly file?: { readonly sizeBytes: number; readonly storedBytes: number };
}

/** Writes all files and folders in `directory` to the file `packFile`. */
export function pack(directory: string, packFile: string): void {
  const contents: Buffer[] = [];
  const paths = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  const entries = paths.map((path): Entry => {
    const found = fs.statSync(join(directory, path));
    const entry = { path: path.replaceAll(sep, '/'), mode: found.mode & 0o777 };
    if (found.isDirectory()) return entry;
    const bytes = fs.readFileSync(join(directory, path));
    const storedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
    contents.push(bytes.subarray(0, storedBytes));
    return { ...entry, file: { sizeBytes: bytes.length, storedBytes } };
  });
  const plain = Buffer.concat([Buffer.from(`${JSON.stringify(entries)}\n`), ...contents]);
  const params = { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS };
  fs.writeFileSync(packFile, brotliCompressSync(plain, { params }));
}

/** Restores the content of `packFile` in `directory`, which is created if necessary. */
export function unpack(packFile: string, directory: string): void {
  const plain = brotliDecompressSync(fs.readFileSync(packFile));
  let offset = plain.indexOf('\n') + 1;
  const entries = JSON.parse(plain.toString('utf8', 0, offset)) as readonly Entry[];
  fs.mkdirSync(directory, { recursive: true });
  for (const { path, mode, file } of entries) {
    const target = join(directory, path);
    if (file === undefined) {
      fs.mkdirSync(target, { mode, recursive: true });
      continue;
    }
    fs.writeFileSync(target, plain.subarray(offset, offset + file.storedBytes), { mode });
    fs.truncateSync(target, file.sizeBytes);
    offset += file.storedBytes;
  }
}
