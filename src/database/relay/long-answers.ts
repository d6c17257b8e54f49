/** Backups, pages and copies, as they arrive from another node. */

import { Readable } from 'node:stream';

import type { Disk } from '../../base/disk/disk.ts';
import { must } from '../../base/pure/assert.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { Backup } from '../requests/request.ts';
import { Inbox } from './inbox.ts';
import type { Route, Trip } from './route.ts';
import type { PagesHead } from './wire.ts';

/** Starts a backup on another node. */
export async function receiveBackup(route: Route, trip: Trip, caller?: Caller): Promise<Backup> {
  const inbox = new Inbox((waiting) => route.send({ ...trip, ...waiting }));
  caller?.onDisconnect(() => inbox.close());
  const { head } = must(await inbox.take(), () => 'A backup has no first piece');
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let piece = await inbox.take(); piece !== null; piece = await inbox.take())
      yield piece.bytes;
  }
  const pieces = Readable.from(bytes());
  pieces.once('close', () => inbox.close());
  return { ...(head as Omit<Backup, 'pieces'>), pieces };
}

/** Gets the pages that a replica lacks. It holds page 1, and those that `fetch` has asked for. */
export async function receivePages(route: Route, trip: Trip, caller?: Caller): Promise<PageUpdate> {
  const waiting = new AbortController();
  // The end of the wait still gets an answer, so it must not close the inbox.
  caller?.onDisconnect(() => waiting.abort());
  const inbox = new Inbox(({ signal, onPiece }) =>
    route.send({ ...trip, onPiece, signal: AbortSignal.any([signal, waiting.signal]) }),
  );
  const head = must(await inbox.take(), () => 'Pages have no first piece').head as PagesHead;
  const count = head.pages?.length ?? head.pageCount;
  const numberAt = (at: number): number => head.pages?.[at] ?? at + 1;
  const held = new Map<number, Uint8Array>();
  let received = 0;
  const fetch = async (from: number, to: number): Promise<void> => {
    for (const page of held.keys()) if (page > 1 && page < numberAt(from)) held.delete(page);
    while (received < Math.min(to, count)) {
      const { bytes } = must(await inbox.take(), () => `Page ${numberAt(received)} is missing`);
      for (let at = 0; at < bytes.length; at += PAGE_BYTES)
        held.set(numberAt(received++), bytes.subarray(at, at + PAGE_BYTES));
    }
  };
  const read: PageUpdate['read'] = (page, into, at) =>
    into.set(
      must(held.get(page), () => `Page ${page} was not fetched`),
      at,
    );
  return { ...head, fetch, read, release: () => inbox.close() };
}

/** Writes a copy of the database to a new file. Returns its log index. */
export async function receiveCopy(
  route: Route,
  trip: Trip,
  { disk, path }: { readonly disk: Disk; readonly path: string },
): Promise<Index> {
  const file = disk.open(path, 'create');
  let position = 0;
  let failure: unknown = null;
  const onPiece = (bytes: Uint8Array): Promise<void> =>
    new Promise<void>((resolve) => {
      file.write(bytes, position);
      position += bytes.length;
      resolve();
    }).catch((error: unknown) => {
      failure = error;
      throw error;
    });
  try {
    return (await route.send<Index>({ ...trip, onPiece })).head;
  } catch (error) {
    throw failure ?? error;
  } finally {
    file.close();
  }
}
