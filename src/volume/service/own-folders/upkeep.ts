/**
 * Makes the folders that volumes have left on this machine follow the catalog. A round first reads
 * the folders, and then catches up with a majority, so an outdated catalog changes nothing.
 */

import { accountOf } from '../../../base/disk/account.ts';
import { must } from '../../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../../base/pure/ids.ts';
import { hexadecimal } from '../../../base/pure/prng.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import { isOperational, isSystemError } from '../../../base/system/failures.ts';
import { endErasures, type Erasure, readErasures } from '../../../cluster/catalog/erasures.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import { SPOOL_MS } from '../../../cluster/control/history-keeping.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import type { LoadParts } from '../../../cluster/history/publish.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import type { OwnFolder, OwnFolders } from '../../tables/own-folders.ts';
import { FolderSizes } from './sizes.ts';
import { type FolderVerdict, judgeFolder, type MetadataGroup, type OwnerFacts } from './verdict.ts';

/** What the upkeep needs of the node's volumes. */
export interface UpkeepSources {
  readonly folders: OwnFolders;
  /** Whether this node has a store of the volume open. */
  readonly isOpen: (volume: string) => boolean;
  /** Asks a majority for the id of a volume. Null until the volume has its first files. */
  readonly readId: (volume: string) => Promise<string | null>;
}

interface JudgedFolder {
  readonly folder: OwnFolder;
  readonly verdict: FolderVerdict;
}

/** The pause between two rounds. A drop or an erasure ends it after `min`. */
const PAUSE_MS = { min: 250, usual: 3000 };

/** The owner, the size and the end of each folder. */
export class OwnFolderUpkeep {
  readonly #parts: LoadParts;
  readonly #sources: UpkeepSources;
  readonly #sizes: FolderSizes;
  /** The ids that were read. A restore can change a volume's id, but gives it another group. */
  readonly #ids = new Map<GroupId, string | null>();
  #judged: readonly JudgedFolder[] = [];
  /** Why the last round, and the last deletion, have failed on the disk. */
  readonly #failures = new Map<'round' | 'deletion', string>();
  /** A crash may have left discarded folders. */
  #hasDiscarded = true;
  #isDeleting = false;

  constructor(parts: LoadParts, sources: UpkeepSources) {
    this.#parts = parts;
    this.#sources = sources;
    this.#sizes = new FolderSizes(parts.scope, sources.folders);
    const counted = accountOf(parts.node.opened.disk).countExcluded(() => this.#sizes.bytes);
    parts.scope.onStop(() => counted[Symbol.dispose]());
  }

  /** Returns the length of a live volume's excluded files on this machine, as last counted. */
  excludedBytesOf(volume: string): number {
    return this.#bytesOf(volume, 'live');
  }

  /** Whether this machine has a folder of that name which only an erasure can delete. */
  hasUnknown(volume: string): boolean {
    return this.#foldersOf(volume, 'unknown').length > 0;
  }

  /** Works until the node stops. Call it after a recovery or a restore of the cluster has ended. */
  async run(): Promise<void> {
    const { agent, logger, scope } = this.#parts;
    scope.onStop(problemsOf(logger).watch(() => this.#problems()));
    await agent.until(() => agent.isCurrent, scope.signal);
    while (!scope.isStopped) {
      const seen = agent.catalog;
      const isIdle = await this.#tryRound();
      if (this.#hasDiscarded && !this.#isDeleting) scope.spawn(this.#deleteDiscarded());
      const hasEnded = ({ retired }: Catalog): boolean => retired !== seen.retired;
      if (isIdle)
        await agent.until((catalog) => hasEnded(catalog) || catalog.volumes.size > 0, scope.signal);
      else await agent.until(hasEnded, PAUSE_MS.usual);
      await scope.sleep(PAUSE_MS.min);
    }
  }

  async #tryRound(): Promise<boolean> {
    try {
      const isIdle = await this.#round();
      this.#failures.delete('round');
      return isIdle;
    } catch (error) {
      this.#onFailed('round', error);
      return false;
    }
  }

  /** Resolves with whether nothing needs a round before the catalog changes. */
  async #round(): Promise<boolean> {
    const { agent, node, table } = this.#parts;
    if (node.opened.disks.problem !== null) return false;
    const folders = await this.#sources.folders.list();
    const erasures = await readErasures(table, { ...this.#cluster, incarnation: node.incarnation });
    this.#sizes.follow(folders);
    if (folders.length === 0) this.#judged = [];
    if (folders.length === 0 && erasures.length === 0)
      return agent.catalog.volumes.size === 0 && !this.#hasDiscarded && !this.#isDeleting;
    if (isUnsettled(agent.catalog)) return false;
    for (const [group, id] of this.#ids)
      if (id === null || !agent.catalog.volumes.has(group)) this.#ids.delete(group);
    this.#judged = this.#judge(folders, erasures);
    if (erasures.length > 0 || this.#judged.some(needsStep)) await this.#act(folders, erasures);
    return false;
  }

  /** Judges the folders again with the facts of a majority, and carries the verdicts out. */
  async #act(folders: readonly OwnFolder[], erasures: readonly Erasure[]): Promise<void> {
    const { agent } = this.#parts;
    for (const { verdict } of this.#judged)
      if (verdict.kind === 'unread') await this.#readId(verdict.group);
    await agent.catchUp(STEP_MS);
    if (isUnsettled(agent.catalog)) return;
    this.#judged = this.#judge(folders, erasures);
    await this.#takeSteps(erasures);
  }

  #judge(folders: readonly OwnFolder[], erasures: readonly Erasure[]): JudgedFolder[] {
    const facts: OwnerFacts = {
      ...this.#cluster,
      newestId: this.#parts.agent.catalog.newestId,
      groups: metadataGroupsOf(this.#parts),
      ids: this.#ids,
      erased: new Set(erasures.map(({ volume }) => volume)),
    };
    return folders.map((folder) => ({ folder, verdict: judgeFolder(folder, facts) }));
  }

  /** After a failure, the folders that need the id wait for the next round. */
  async #readId({ id: group, volume }: MetadataGroup): Promise<void> {
    const { agent, scope } = this.#parts;
    const hasName = (): boolean => agent.named.get(metadataDatabaseOf(volume))?.record.id === group;
    if (this.#ids.has(group) || !hasName()) return;
    try {
      const id = await this.#sources.readId(volume);
      await agent.catchUp(STEP_MS);
      if (hasName()) this.#ids.set(group, id);
    } catch (error) {
      scope.expect(error, isOperational);
    }
  }

  async #takeSteps(erasures: readonly Erasure[]): Promise<void> {
    const unfinished = new Set<string>();
    const failures: unknown[] = [];
    // The catalog can change during a step, so all ids are looked up before the first.
    const steps = this.#judged.map((one) => ({ ...one, id: this.#idOf(one.folder) }));
    for (const one of steps) {
      // A node that has stopped during a sync no longer owns its data directory.
      if (this.#parts.scope.isStopped) return;
      try {
        if (!(await this.#takeStep(one))) unfinished.add(one.folder.volume);
      } catch (error) {
        failures.push(error);
        unfinished.add(one.folder.volume);
      }
    }
    const done = erasures.filter(({ volume }) => !unfinished.has(volume));
    if (done.length > 0) await this.#parts.table.change(endErasures(done), STEP_MS);
    if (failures.length > 0) throw failures[0];
  }

  /** Returns false if the folder must wait. */
  async #takeStep(step: JudgedFolder & { readonly id: string | null }): Promise<boolean> {
    const { folder, verdict } = step;
    const { folders, isOpen } = this.#sources;
    const id = (): string => must(step.id, () => `The id of ${folder.volume} was not read`);
    switch (verdict.kind) {
      case 'unread':
        return false;
      case 'live':
      case 'undo':
        if (verdict.owner !== null) await folders.setOwner(folder, id(), verdict.owner);
        return true;
      case 'unknown':
        if (verdict.owner !== null) await folders.setOwner(folder, id(), verdict.owner);
        // Without an id, the folder would go to the next volume with its name.
        if (folder.id === null)
          await folders.setOwner(folder, hexadecimal(this.#parts.random, 16), null);
        return true;
      case 'gone':
        // A holder that was cut off still has its mount. A new volume may use the scratch files.
        if (folder.directory === folder.volume && isOpen(folder.volume))
          return folder.hasOnlyScratch;
        // The folder is discarded even if its sync fails.
        this.#hasDiscarded = true;
        await folders.discard(folder);
        this.#parts.logger.info?.('Deleting the local files of a volume that is gone', {
          volume: folder.volume,
        });
        return true;
    }
  }

  /** A folder of release 0.5 gets the id of the live volume. */
  #idOf({ volume, id }: OwnFolder): string | null {
    const group = this.#parts.agent.named.get(metadataDatabaseOf(volume))?.record.id;
    const live = group === undefined ? null : this.#ids.get(group);
    return id ?? live ?? null;
  }

  async #deleteDiscarded(): Promise<void> {
    this.#hasDiscarded = false;
    this.#isDeleting = true;
    try {
      await this.#sources.folders.deleteDiscarded(this.#parts.scope.signal);
      this.#failures.delete('deletion');
    } catch (error) {
      this.#onFailed('deletion', error);
      this.#hasDiscarded = true;
    } finally {
      this.#isDeleting = false;
    }
  }

  #onFailed(work: 'round' | 'deletion', error: unknown): void {
    if (isSystemError(error)) this.#failures.set(work, codeOf(error));
    else this.#parts.scope.expect(error, isOperational);
  }

  *#problems(): Generator<ProblemReport> {
    const [reason] = this.#failures.values();
    if (reason !== undefined) {
      const message = `The node cannot maintain the folder "volumes" of its data (${reason})`;
      yield { kind: 'local-files-stuck', message };
    }
    for (const subject of new Set(this.#judged.map(({ folder }) => folder.volume))) {
      if (this.#bytesOf(subject, 'unknown') === 0) continue;
      yield {
        kind: 'excluded-files-left',
        subject,
        message: `This machine has excluded files of a volume ${subject} that the cluster lacks`,
      };
    }
  }

  #bytesOf(volume: string, kind: FolderVerdict['kind']): number {
    return this.#foldersOf(volume, kind).reduce((sum, one) => sum + this.#sizes.bytesOf(one), 0);
  }

  #foldersOf(volume: string, kind: FolderVerdict['kind']): OwnFolder[] {
    return this.#judged
      .filter(({ folder, verdict }) => folder.volume === volume && verdict.kind === kind)
      .map(({ folder }) => folder);
  }

  get #cluster(): { readonly cluster: ClusterId } {
    return { cluster: must(this.#parts.node.host.cluster, () => 'A member has no cluster') };
  }
}

/** Whether volumes may be on their way back, or the catalog is known to lack a part of its past. */
function isUnsettled({ planned, volumeRestores, archiveAhead }: Catalog): boolean {
  return planned.size > 0 || volumeRestores.length > 0 || archiveAhead !== null;
}

function needsStep({ folder, verdict }: JudgedFolder): boolean {
  if (verdict.kind === 'unread' || verdict.kind === 'gone') return true;
  return verdict.owner !== null || (verdict.kind === 'unknown' && folder.id === null);
}

/** The row of an expired group stays until the next operation, so the time decides. */
function metadataGroupsOf({ agent, node }: LoadParts): MetadataGroup[] {
  const { volumes, retired } = agent.catalog;
  const groups: MetadataGroup[] = [];
  for (const { id, lineage, settings, endedMs } of [...volumes.values(), ...retired.values()]) {
    const volume = metadataVolumeOf(settings);
    if (volume === null) continue;
    let state: MetadataGroup['state'] = endedMs === null ? 'live' : 'ended';
    if (endedMs !== null && node.clock.isExpired(endedMs, Math.max(settings.historyMs, SPOOL_MS)))
      state = 'expired';
    groups.push({ id, lineage, volume, state });
  }
  return groups;
}

/** The message of such an error has the name of a user's file. */
function codeOf(error: unknown): string {
  const { syscall, code } = error as NodeJS.ErrnoException;
  return `${syscall}: ${code}`;
}
