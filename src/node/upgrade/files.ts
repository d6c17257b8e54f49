import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { parentOf, replaceFile } from '../../base/disk/replace-file.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';

const PIECE_BYTES = 1_048_576;

/** The folders of a data directory that hold the files of release 0.1, or their replacements. */
const FOLDERS = ['journal', 'snapshots', 'databases/main'];

/** Reads a JSON file that quorlite wrote. */
export function readJson<T>(disk: Disk, path: string): T {
  return JSON.parse(decodeText(disk.readAll(path))) as T;
}

/** Durably replaces a JSON file. */
export function writeJson(disk: Disk, path: string, value: object): void {
  replaceFile(disk, path, encodeText(`${JSON.stringify(value, null, 2)}\n`));
}

/** Opens an existing file for the duration of `use`. */
export function withFile<T>(disk: Disk, path: string, use: (file: DiskFile) => T): T {
  const file = disk.open(path, 'existing');
  try {
    return use(file);
  } finally {
    file.close();
  }
}

/** Copies a file, if it exists. */
export function copyFile(disk: Disk, from: string, to: string): void {
  if (disk.exists(from)) withFile(disk, from, (file) => replaceFile(disk, to, piecesOf(file)));
}

/** Durably moves `meta` and the files in `FOLDERS`. After a crash, a second call moves the rest. */
export function moveData(disk: Disk, from: string, to: string): void {
  for (const folder of FOLDERS.filter((name) => disk.exists(`${from}/${name}`))) {
    disk.makeDirectory(`${to}/${folder}`);
    for (const path of [parentOf(to), to, parentOf(`${to}/${folder}`)]) disk.syncDirectory(path);
    for (const name of disk.list(`${from}/${folder}`)) {
      disk.rename(`${from}/${folder}/${name}`, `${to}/${folder}/${name}`);
    }
    disk.syncDirectory(`${to}/${folder}`);
    disk.syncDirectory(`${from}/${folder}`);
    disk.remove(`${from}/${folder}`);
  }
  moveFile(disk, `${from}/meta`, `${to}/meta`);
}

/** Durably moves a file, unless it has already been moved. */
export function moveFile(disk: Disk, from: string, to: string): void {
  if (disk.exists(from)) disk.rename(from, to);
  disk.syncDirectory(parentOf(to));
  disk.syncDirectory(parentOf(from));
}

/** Removes a folder with its files and its `FOLDERS`, if it exists. */
export function removeFolder(disk: Disk, path: string): void {
  for (const folder of [...FOLDERS.map((name) => `${path}/${name}`), path]) {
    if (!disk.exists(folder)) continue;
    for (const name of disk.list(folder)) disk.remove(`${folder}/${name}`);
    disk.syncDirectory(folder);
    disk.remove(folder);
  }
}

function* piecesOf(file: DiskFile): Generator<Uint8Array> {
  const piece = new Uint8Array(PIECE_BYTES);
  for (let at = 0; at < file.size(); at += PIECE_BYTES)
    yield piece.subarray(0, file.read(piece, at));
}
