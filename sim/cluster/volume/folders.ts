/** The folder that is moved into the simulated volume. */

import { DEFAULT_ACL } from '../../../src/volume/core/xattrs.ts';
import type { LocalFolder, SourceEntry } from '../../../src/volume/tables/local-folder.ts';
import { EMPTY_FOLDER, type Folder, madeBy, type ModelInode } from '../../volume/folder.ts';
import { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { realXattrsOf } from '../../volume/xattrs.ts';

/** The name of the volume. */
export const VOLUME = 'data';

let movedIn: Folder | undefined;

/** Returns the files that the application had before. */
export function firstFolder(): Folder {
  if (movedIn !== undefined) return movedIn;
  const recording = new Recording(EMPTY_FOLDER, null);
  recording.add({ kind: 'make', path: 'x', target: null });
  recording.add({ kind: 'xattr', path: 'x', name: DEFAULT_ACL, value: '76070' });
  recording.write(recording.open('x/y'), 0, new Uint8Array(20_000).fill(7));
  recording.add({ kind: 'link', path: 'x/y', to: 'z' });
  recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec(`PRAGMA page_size = 4096; ${TABLE}; ${insertOf({ rows: 5, bytes: 3000 })}`);
    connection.close();
  });
  recording.add({ kind: 'xattr', path: 'a.db', name: 'user.origin', value: 'disk' });
  movedIn = recording.folder;
  return movedIn;
}

/** Returns the folder of one machine, with those files or empty. It outlasts its processes. */
export function localFolder(hasFiles: boolean): LocalFolder {
  let noted: string | null = null;
  const own = { kind: 'own', fingerprint: hasFiles ? 'fingerprint' : null } as const;
  return {
    path: `/${VOLUME}`,
    relativeOf: () => null,
    application: {
      path: `/${VOLUME}`,
      command: 'program',
      commandShape: 'program',
      isNamed: false,
    },
    hostNames: null,
    accessOf: () => Promise.resolve(null),
    survey: () =>
      Promise.resolve(noted === null ? { ...own, layout: null } : { kind: 'moved in', id: noted }),
    notedId: () => noted,
    state: () => Promise.resolve(noted === null ? own : { kind: 'moved in', id: noted }),
    setAside: (id) => {
      noted = id;
      return Promise.resolve();
    },
    walk: async function* walk() {
      const { names, inodes } = await Promise.resolve(
        hasFiles && noted === null ? firstFolder() : EMPTY_FOLDER,
      );
      yield entryOf('', -1, madeBy({ kind: 'make', path: '', target: null }));
      for (const [path, index] of names) yield entryOf(path, index, inodes[index] as ModelInode);
    },
  };
}

function entryOf(
  path: string,
  ino: number,
  { content, xattrs, ...inode }: ModelInode,
): SourceEntry {
  const times = { atimeNs: 0n, mtimeNs: 0n, ctimeNs: 0n };
  // Small pieces let a fault meet a file that is half loaded.
  async function* read(): AsyncIterable<Uint8Array> {
    for (let at = 0; at < content.size; at += 8192)
      yield await Promise.resolve(content.read(at, 8192));
  }
  return {
    path,
    attributes: { ...inode, ...times, ino, gid: 0, links: 2, size: content.size, device: 0 },
    xattrs: realXattrsOf(xattrs),
    isSqlite: path.endsWith('.db'),
    identity: String(ino),
    isDatabase: path.endsWith('.db'),
    read,
    readAgain: read,
  };
}
