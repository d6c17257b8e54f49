/** The promise to the survivors of a branch. It needs no knowledge of the story. */

import { checksum } from '../../../src/base/disk/crc.ts';
import { must } from '../../../src/base/pure/assert.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { Catalog } from '../../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import type { BlobRef } from '../../../src/database/blobs/format.ts';
import { liveBlobsIn } from '../../../src/database/blobs/rows.ts';
import { Recorder } from '../../../src/database/history/recorder.ts';
import { portOf } from '../../../src/node/node-port.ts';
import { backupOf } from '../../../src/sdk/api/backup.ts';
import type { DatabaseInfo } from '../../../src/sdk/api/databases.ts';
import { metadataVolumeOf } from '../../../src/sqlite/request/database-settings.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { Running } from '../machine.ts';
import type { Seen, States } from '../states.ts';
import { collect } from '../volume/restores.ts';
import type { Branch } from './branches.ts';
import { promisesDatabase } from './status.ts';

/** The survivors serve everything within this time. */
const SOON_MS = 90_000;

const REQUEST_MS = 10_000;

/**
 * With no command given, each database goes on from the last state that any node had committed.
 * Its pages and its blobs can be read, and it commits again.
 */
export class SurvivorCheck {
  /** What was judged, for the counts of the run. */
  readonly outcomes: string[] = ['branches'];
  readonly #branch: Branch;
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #draw: Draw;
  readonly #blobs = new Map<Seen, readonly BlobRef[]>();
  readonly #folders = new Set<GroupId>();
  /** The databases that a client had asked to drop or to replace. */
  readonly #ending = new Set<GroupId | null>();
  /** The databases in which an entry has followed the state that the branch owes. */
  readonly #continued = new Set<GroupId>();
  readonly #judged = new Set<GroupId>();

  constructor(branch: Branch, cluster: Cluster, states: States) {
    this.#branch = branch;
    this.#cluster = cluster;
    this.#states = states;
    this.#draw = cluster.world.drawFor(`survivors ${branch.atMs}`);
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    this.#watchCatalogs();
    this.#watchStates();
    this.#branch.revive(this.#cluster);
    world.violate('survival', await world.eventually(SOON_MS, () => this.#checkAll()));
  }

  #watchCatalogs(): void {
    const onCatalog = (catalog: Catalog): Catalog => {
      for (const { kind, old } of catalog.operations) if (kind !== 'rename') this.#ending.add(old);
      for (const { id, settings } of catalog.volumes.values())
        if (metadataVolumeOf(settings) !== null) this.#folders.add(id);
      return catalog;
    };
    onCatalog(this.#branch.catalog);
    intercept(CatalogTable.prototype, 'read', (read) => {
      return function (this: CatalogTable): Promise<Catalog> {
        return read.call(this).then(onCatalog);
      };
    });
  }

  #watchStates(): void {
    // A digest covers all earlier entries.
    const beforeEntry = ({ group, last }: Recorder): void => {
      const owed = this.#branch.states.get(group);
      if (last.index === owed?.index && last.digest === owed.digest) this.#continued.add(group);
    };
    intercept(Recorder.prototype, 'take', (take) => {
      return function (this: Recorder, entry, state): void {
        beforeEntry(this);
        take.call(this, entry, state);
      };
    });
    this.#states.onNew = (group, state, pages) => {
      if (this.#folders.has(group)) this.#blobs.set(state, [...liveBlobsIn(pages)]);
    };
  }

  /** Like the other checks, it returns a complaint, or null. */
  async #checkAll(): Promise<string | null> {
    const { catalog, reports, lost } = this.#branch;
    let listed: readonly DatabaseInfo[] = [];
    const unlisted = await this.#ask('list the databases', undefined, async ({ db }) => {
      listed = await db.databases.list();
      return null;
    });
    if (unlisted !== null) return unlisted;
    for (const { id, name } of catalog.databases.values()) {
      const isOwed = name !== null && !this.#ending.has(id);
      if (isOwed && !listed.some((one) => one.id === id)) return `${name} is not listed`;
    }
    for (const database of listed.filter(({ id }) => !this.#judged.has(id))) {
      const { id, name, nodes } = database;
      const isExcused = !reports.some((pair) =>
        pair.every((one) => promisesDatabase(one, lost, database)),
      );
      const read = (running: Running): Promise<string | null> => this.#check(running, database);
      const complaint = isExcused ? null : await this.#ask(`read ${name}`, nodes, read);
      if (complaint !== null) return complaint;
      this.#judged.add(id);
      this.outcomes.push(isExcused ? 'databases excused' : 'databases read');
    }
    return null;
  }

  async #check(running: Running, { id, name, settings }: DatabaseInfo): Promise<string | null> {
    const { db, node } = running;
    const owed = this.#branch.states.get(id);
    // A strong read commits an entry. Unlike a write, no holder of the database forbids it.
    await db.database(name).query('SELECT 1', [], { level: 'strong' });
    const backup = await portOf(node, true).database(name).backup(backupOf({}, REQUEST_MS));
    const sum = checksum(Buffer.concat(await collect(backup.pieces)));
    const later = this.#states.of(id).filter(({ index }) => index >= (owed?.index ?? 0));
    if (owed !== undefined && !this.#continued.has(id))
      return `${name} does not go on from its state at entry ${owed.index}`;
    if (later.some((one) => one.index === owed?.index && one.sum !== owed.sum))
      return `${name} has other pages at entry ${owed?.index}`;
    const found = later.findLast(({ index }) => index <= backup.index);
    if (found === undefined) return `a backup of ${name} ends before entry ${owed?.index}`;
    const volume = metadataVolumeOf(settings);
    // A backup adds a header to an empty database, and the large files to a folder.
    const isVerbatim = found.sum !== 0 && volume === null;
    if (isVerbatim && found.plainSum !== sum) return `a backup of ${name} has wrong pages`;
    if (volume === null) return null;
    const blobs = this.#states.partsOf(running).node.blobs.ofVolume(volume);
    for (const ref of must(this.#blobs.get(found), () => `The blobs of ${name} are unknown`)) {
      await blobs.read(ref, 0, new Uint8Array(ref.length));
      this.outcomes.push('blobs read');
    }
    return null;
  }

  /** Runs a check on a survivor with data, which is one of `nodes` if those are given. */
  async #ask(
    what: string,
    nodes: readonly string[] | undefined,
    run: (running: Running) => Promise<string | null>,
  ): Promise<string | null> {
    const cluster = this.#cluster;
    const suited = cluster.machines.filter(
      ({ id, role, isRetired }) =>
        role !== 'witness' && !isRetired && nodes?.includes(id) !== false,
    );
    if (suited.length === 0) return `no survivor can ${what}`;
    const machine = this.#draw.pick(suited);
    const answer = await cluster.ask(machine, { client: 'survivor', what, run });
    if (answer.kind === 'done') return answer.value;
    return `${machine.id} cannot ${what}: ${JSON.stringify(answer)}`;
  }
}
