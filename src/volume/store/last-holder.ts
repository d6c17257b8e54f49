/**
 * The metadata's table `last_holder` names the node that has mounted a volume last, and the group
 * that had the metadata then. A restore gives the metadata another group.
 */

import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { recordsOf } from '../tables/databases.ts';
import type { VolumeGroup, VolumeParts } from '../tables/group.ts';

/** Who has mounted a volume last. A mount before a restore counts as that of `another`. */
export type LastHolder = 'none' | 'this node' | 'another';

/** Where a volume's content comes from. The application's own writes add nothing to it. */
export interface VolumeOrigin {
  /** A recovery, and a restore from the archive, make another cluster. */
  readonly cluster: ClusterId | null;
  /** The metadata's group, and those of the SQLite files that a client has loaded or restored. */
  readonly groups: readonly GroupId[];
}

/** What a `HolderRecord` needs of a volume's store. */
interface HolderStore {
  readonly metadata: VolumeGroup;
  changeBeforeMount(changes: readonly Change[]): Promise<void>;
}

const TABLE =
  'CREATE TABLE IF NOT EXISTS last_holder (node TEXT NOT NULL, folder INTEGER NOT NULL) STRICT';

/** Tells a node whether a volume has changed since the node's last mount. */
export class HolderRecord {
  readonly #parts: VolumeParts;
  readonly #volume: string;
  readonly #store: HolderStore;

  constructor(parts: VolumeParts, volume: string, store: HolderStore) {
    this.#parts = parts;
    this.#volume = volume;
    this.#store = store;
  }

  get origin(): VolumeOrigin {
    const { agent, node } = this.#parts;
    const loaded = recordsOf(agent.catalog, this.#volume)
      .values()
      .filter(
        ({ id, lineage, begins, settings }) => id !== lineage && settings.volumeLoad !== begins,
      );
    return {
      cluster: node.host.cluster,
      groups: [this.#store.metadata.id, ...loaded.map(({ id }) => id)],
    };
  }

  async last(): Promise<LastHolder> {
    const { metadata } = this.#store;
    const tables = await metadata.select("SELECT 1 FROM sqlite_schema WHERE name = 'last_holder'");
    const [last] = tables.length === 0 ? [] : await metadata.select('SELECT * FROM last_holder');
    if (last === undefined) return 'none';
    const isOwn = last['node'] === this.#parts.node.id && last['folder'] === metadata.id;
    return isOwn ? 'this node' : 'another';
  }

  /** Makes this node the last holder. */
  async record(): Promise<void> {
    const { metadata } = this.#store;
    await this.#store.changeBeforeMount([
      [TABLE],
      ['DELETE FROM last_holder'],
      ['INSERT INTO last_holder VALUES (?, ?)', this.#parts.node.id, BigInt(metadata.id)],
    ]);
  }
}
