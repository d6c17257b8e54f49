/** Finds out which drops and restores of volumes can be undone. One node needs all databases. */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { Peers } from '../../cluster/control/peers.ts';
import { holdersIn } from '../../cluster/history/holders.ts';
import { readEndedStates } from '../../cluster/history/kept-blobs.ts';
import type { LoadParts } from '../../cluster/history/publish.ts';
import { bestStandings, TELL_MS } from '../../cluster/history/undos.ts';
import type { Standing } from '../../database/history/store.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { filesIn } from './metadata-files.ts';

/** Asks and answers for the groups of metadata databases that have ended. */
export class VolumeUndos {
  readonly #parts: LoadParts;
  readonly #peers: Peers<readonly GroupId[]>;
  /**
   * The groups of the SQLite files in a metadata database's last state. Null stands for a forgotten
   * one.
   */
  readonly #files = new WeakMap<DatabaseRecord, readonly (GroupId | null)[]>();

  constructor(parts: LoadParts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.volumeUndos, async (metadataRecords) =>
      encodeText(JSON.stringify(await this.#standingsHere(metadataRecords))),
    );
  }

  /** Returns the best that any node has of each volume. A node that does not answer may have it. */
  async standingsOf(metadataRecords: readonly GroupId[]): Promise<Map<GroupId, Standing>> {
    return await bestStandings(
      metadataRecords,
      await this.#standingsHere(metadataRecords),
      (open) =>
        this.#peers.others.map((id) =>
          this.#peers
            .ask(id, open, { timeoutMs: TELL_MS })
            .then((answer) => JSON.parse(decodeText(answer)) as Standing[])
            .catch(nullIf((error) => error instanceof QuorliteError)),
        ),
    );
  }

  async #standingsHere(metadataRecords: readonly GroupId[]): Promise<Standing[]> {
    const standings: Standing[] = [];
    for (const id of metadataRecords) {
      const standing = await this.#standingOf(id).catch(this.#parts.scope.tolerate(isOperational));
      standings.push(standing ?? 'kept');
    }
    return standings;
  }

  async #standingOf(id: GroupId): Promise<Standing> {
    const { agent, node, undos } = this.#parts;
    const metadata = agent.catalog.retired.get(id);
    if (node.isWitness) return 'none';
    if (metadata === undefined || node.opened.disks.problem !== null) return 'kept';
    let worst = await undos.standingHere(id);
    for (const group of worst === 'none' ? [] : await this.#filesOf(metadata)) {
      if (group === null) return 'none';
      // A restore leaves an unchanged database alone.
      const standing = agent.catalog.databases.has(group)
        ? 'kept'
        : await undos.standingHere(group);
      if (standing === 'none') return 'none';
      if (standing === 'kept') worst = 'kept';
    }
    return worst;
  }

  async #filesOf(metadata: DatabaseRecord): Promise<readonly (GroupId | null)[]> {
    const known = this.#files.get(metadata);
    if (known !== undefined) return known;
    const groups: (GroupId | null)[] = [];
    await readEndedStates(this.#parts, metadata, (pages) => {
      const all = holdersIn(this.#parts.agent.catalog).toSorted((a, b) => a.begins - b.begins);
      const byFile = Map.groupBy(all, ({ settings }) => settings.volume);
      for (const { token, position } of filesIn(pages, []) ?? []) {
        const candidates = byFile.get(`${metadata.settings.volume}/${token}`);
        groups.push(
          candidates?.findLast(({ begins }) => begins <= (position ?? Infinity))?.id ?? null,
        );
      }
      return Promise.resolve();
    });
    this.#files.set(metadata, groups);
    return groups;
  }
}
