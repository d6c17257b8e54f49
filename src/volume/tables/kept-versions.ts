/** Keeps the old pages of large commits readable for the mount; see `Keeping`. */

import { must } from '../../base/pure/assert.ts';
import type { OldVersions } from '../../database/machine/old-versions.ts';
import { failureOf } from '../../database/state/failure.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import {
  bytesOfPages,
  DatabaseReplaced,
  persist,
  type TenureParts,
  type VolumeGroup,
} from './group.ts';

/** Only this node had the pages, and a program needs them. The next tenure has all commits. */
export class OldPagesLost extends DatabaseReplaced {
  override readonly message = 'this node has replaced its copy of a database under an old reader';
}

interface KeptVersion {
  readonly group: VolumeGroup;
  readonly pages: PinnedPages;
  readonly owner: OldVersions;
  /** Keeps the database awake. Null if it never sleeps. */
  readonly usage: Usage | null;
}

/** The versions that one tenure keeps, at most one of each database. */
export class KeptVersions {
  readonly #parts: TenureParts;
  readonly #kept = new Map<DatabaseToken, KeptVersion>();

  constructor(parts: TenureParts) {
    this.#parts = parts;
    parts.signal.addEventListener('abort', () => {
      for (const token of this.#kept.keys()) this.release(token);
    });
  }

  /** Keeps the version after all writes so far. */
  keep(token: DatabaseToken, group: VolumeGroup): Promise<null> {
    const { node, signal } = this.#parts;
    return group.withPages(() => {
      signal.throwIfAborted();
      this.release(token);
      const machine = must(node.machines.get(group.id), () => `Group ${group.id} is not open`);
      const pages = machine.pinPages();
      const owner = machine.oldVersions;
      const usage = node.held.get(group.id)?.usage ?? null;
      owner.add(pages);
      usage?.begin();
      this.#kept.set(token, { group, pages, owner, usage });
      return null;
    });
  }

  /** Waits for the repair of a damaged page. @throws {OldPagesLost} */
  read(token: DatabaseToken, numbers: readonly number[]): Promise<Uint8Array> {
    return persist(this.#parts, async () => {
      const { pages, owner } = must(this.#kept.get(token), () => `No version of ${token} is kept`);
      if (!owner.has(pages)) throw new OldPagesLost();
      try {
        return bytesOfPages(pages, numbers);
      } catch (error) {
        throw failureOf(error);
      }
    });
  }

  /** Does nothing unless a version is kept. */
  release(token: DatabaseToken): void {
    const kept = this.#kept.get(token);
    if (kept === undefined) return;
    const { host, blobs } = this.#parts.node;
    this.#kept.delete(token);
    kept.usage?.end();
    if (kept.owner.release(kept.pages))
      host.groups.replica(kept.group.id)?.compact(blobs.trailingBytes, () => {});
  }
}
