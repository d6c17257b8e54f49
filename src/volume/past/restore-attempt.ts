/**
 * One node's attempt to restore volumes from its history. It stages a copy of each database that
 * has changed, as a load does, while the application runs. One transaction of the catalog then
 * decides all those loads, and the drops of the databases that came later. Before it, nothing has
 * changed. After it, the reconciler ends the operations, on whichever node leads.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { markHandled } from '../../base/system/failures.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { passLeftOut } from '../../cluster/catalog/left-out.ts';
import { MAIN, metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import { begin, decide } from '../../cluster/catalog/transitions.ts';
import { droppedMetadataIn, volumeOfOperation } from '../../cluster/catalog/volume-rules.ts';
import type { CopyRoom } from '../../cluster/control/copy-room.ts';
import type { StagedOperation } from '../../cluster/control/operations.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { retiredIn } from '../../cluster/history/holders.ts';
import {
  type LoadParts,
  type Publication,
  publish,
  settingsAnew,
} from '../../cluster/history/publish.ts';
import { timeText } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type DatabaseToken, PAGE_BYTES } from '../core/protocol.ts';
import { interimName, recordsOf } from '../tables/databases.ts';
import { storePositions } from '../tables/positions.ts';
import {
  momentFromHistory,
  pageCountOf,
  type PastRecord,
  type VolumeTarget,
} from './from-history.ts';
import { freeze, KeptChanged, type KeptDatabase, keptIndexOf } from './kept-databases.ts';
import { settleLostFiles } from './lost-files.ts';
import { withMetadataSql } from './metadata-sql.ts';
import type { RebuiltPages, VolumeMoment } from './moment.ts';
import { confirmRestore, type RestoredVolumes, type RestorePlan } from './restore-rows.ts';
import { reserveUndos } from './undo-reserve.ts';

/** A decision fails if the application has just made or renamed a database. */
const DECISIONS_MAX = 5;

/** After so many attempts in which a kept database has changed, all databases are copied. */
const KEEPING_MAX = 2;

/** Stored journals stay valid for the copy ?3, if they were for the group ?2 that it is from. */
export const KEEP_JOURNALS =
  'UPDATE token SET holder = ?3 WHERE token = ?1 AND (?4 OR holder = ?2)';

/** Where a copy goes. */
type Destination = Omit<Publication, 'pages' | 'point'>;

/** @throws {QuorliteError} why this node has not decided the restore with that token */
export async function attemptRestore(
  parts: LoadParts,
  token: string,
  plan: RestorePlan,
): Promise<void> {
  for (let attempts = 0; ; attempts++)
    try {
      return await new RestoreAttempt(parts, token, {
        ...plan,
        mayKeep: attempts < KEEPING_MAX,
      }).run();
    } catch (error) {
      if (!(error instanceof KeptChanged)) throw error;
    }
}

type AttemptPlan = RestorePlan & { readonly mayKeep: boolean };

/** Call `run` once. */
class RestoreAttempt {
  readonly #parts: LoadParts;
  readonly #token: string;
  readonly #plan: AttemptPlan;
  readonly #staged: StagedOperation[] = [];
  /** The groups that the copies replace. */
  readonly #replaced = new Set<GroupId>();
  /** The groups that stay as they are. */
  readonly #kept = new Map<GroupId, Index>();
  /** The operations that replace the metadata databases. */
  readonly #metadataLoads: string[] = [];
  /** The statements that keep a volume left out, if an undo brings back such a state. */
  readonly #leftOut: Change[] = [];
  /** Each settles when its operation has ended, or is aborted. */
  readonly #publishing: Promise<unknown>[] = [];
  readonly #decision = Promise.withResolvers<void>();
  readonly #room: CopyRoom;
  /** The size of all copies. */
  #bytes = 0;
  /** The warnings about lost files. */
  readonly #losses: string[] = [];

  constructor(parts: LoadParts, token: string, plan: AttemptPlan) {
    this.#parts = parts;
    this.#token = token;
    this.#plan = plan;
    this.#room = parts.operations.rooms.open({ isRestore: true });
    // `run` throws the failure too, and there may be no operation that waits for it.
    markHandled(this.#decision.promise);
  }

  async run(): Promise<void> {
    using room = this.#room;
    try {
      const volumes: RestoredVolumes['volumes'][number][] = [];
      for (const target of this.#plan.targets) volumes.push(await this.#stageVolume(target));
      await room.confirm();
      await freeze(this.#parts, [...this.#kept], this.#metadataLoads);
      for (let left = DECISIONS_MAX; !(await this.#decide(volumes));)
        if (--left === 0) throw moved();
      this.#decision.resolve();
    } catch (error) {
      room.abandon();
      this.#decision.reject(error);
      throw error;
    } finally {
      await Promise.allSettled(this.#publishing);
    }
  }

  async #stageVolume(target: VolumeTarget): Promise<RestoredVolumes['volumes'][number]> {
    const { volume } = target;
    using moment = await momentFromHistory(this.#parts, target, { kind: 'restore', only: [] });
    const { isUndrop = false } = this.#plan;
    const name = metadataDatabaseOf(volume);
    if (isUndrop) this.#checkStillDropped(moment.metadata.group);
    const record = isUndrop ? moment.metadata.group : this.#parts.operations.get(name).record;
    if (record.lineage !== moment.metadata.group.lineage)
      throw new QuorliteError('not-kept', 'another volume had the name then. Export that instead');
    const kept: KeptDatabase[] = [];
    const statements: Change[] = [];
    for (const [token, file] of this.#plan.mayKeep ? moment.files : []) {
      if (file.redo !== undefined) continue;
      const index = await keptIndexOf(this.#parts, [file.group.id, file.index]);
      if (index === null) continue;
      this.#kept.set(file.group.id, index);
      kept.push([file.group.id, index]);
      statements.push(storePositions([[token, index]]));
    }
    // Now, so that a refusal comes before the work.
    await this.#reserveUndos(volume);
    await this.#requireRoom(moment);
    await this.#noteLosses(volume, moment);
    for (const [token, file] of moment.files) {
      if (this.#kept.has(file.group.id)) continue;
      const rebuilt = await moment.rebuild(file);
      using _pages = rebuilt.pages;
      const { group } = file;
      const live = recordsOf(this.#parts.agent.catalog, volume).get(token);
      const destination = live
        ? this.#inPlaceOf(live)
        : this.#revivalOf(this.#freeNameOf(token, group), group, rebuilt);
      const { made, begins } = await this.#stage(rebuilt, destination);
      const isFirst = BigInt(group.id === group.lineage);
      statements.push(storePositions([[token, begins]]));
      statements.push([KEEP_JOURNALS, token, BigInt(group.id), BigInt(made), isFirst]);
    }
    withMetadataSql(moment.metadata.pages, (run) => {
      for (const statement of statements) run(...statement);
    });
    const place = isUndrop
      ? this.#revivalOf(name, record, moment.metadata)
      : this.#inPlaceOf(record);
    const load = await this.#stage(moment.metadata, place);
    this.#metadataLoads.push(load.token);
    const { catalog } = this.#parts.agent;
    if (target.kind === 'undo')
      this.#leftOut.push(...passLeftOut(catalog, moment.metadata.group, load.made));
    return { volume, time: timeText(moment.clockMs), replaced: record.id, kept };
  }

  async #requireRoom({ metadata, files }: VolumeMoment<PastRecord>): Promise<void> {
    let { pageCount } = metadata.pages;
    for (const file of files.values())
      if (!this.#kept.has(file.group.id)) pageCount += await pageCountOf(this.#parts, file);
    this.#bytes += pageCount * PAGE_BYTES;
    await this.#room.require({ bytes: this.#bytes, extraBytes: 0 });
  }

  async #noteLosses(volume: string, { metadata }: VolumeMoment<PastRecord>): Promise<void> {
    const { node, clock, scope } = this.#parts;
    const pace = new Pace(clock, scope.signal);
    const losses = await settleLostFiles(metadata.pages, node.blobs.ofVolume(volume), pace);
    this.#losses.push(...losses.map((text) => `In the volume ${volume}, ${text}`));
  }

  /** A late request must not bring back a volume that has since been back, and was changed. */
  #checkStillDropped({ id, name }: PastRecord): void {
    const { agent, operations } = this.#parts;
    operations.keepFree(name);
    if (droppedMetadataIn(agent.catalog).some((one) => one.id === id)) return;
    throw new QuorliteError('invalid-request', 'that drop was undone already');
  }

  #inPlaceOf({ id, name }: DatabaseRecord): Destination {
    const check = (old: DatabaseRecord | null): void => {
      if (old?.id !== id) throw moved();
    };
    this.#replaced.add(id);
    return { name: String(name), settings: {}, check, lastIndex: 0, operation: {} };
  }

  /**
   * A running application may take a file's own name by the time of the decision. The next tenure
   * gives each database the name of its path.
   */
  #freeNameOf(token: DatabaseToken, { name }: PastRecord): string {
    const staysFree = this.#plan.isUndrop === true && !this.#parts.agent.named.has(name);
    return staysFree ? name : interimName(token);
  }

  /** For a database that was dropped since. */
  #revivalOf(name: string, { lineage }: DatabaseRecord, { point }: RebuiltPages): Destination {
    const { agent } = this.#parts;
    const lastGroup = (): DatabaseRecord | undefined =>
      retiredIn(agent.catalog).get(lineage)?.at(-1);
    const revived = lastGroup();
    if (revived === undefined) throw moved();
    const check = (old: DatabaseRecord | null): void => {
      if (old !== null || lastGroup()?.id !== revived.id) throw moved();
    };
    return {
      name,
      settings: settingsAnew(revived),
      check,
      lastIndex: Math.max(revived.jumps.at(-1)?.[1] ?? revived.begins, point.index),
      operation: { revived },
    };
  }

  /** Resolves when a majority has the copy. Its operation then waits for the decision. */
  async #stage({ pages, point }: RebuiltPages, destination: Destination): Promise<StagedOperation> {
    const staging = Promise.withResolvers<StagedOperation>();
    const decideWithOthers = (staged: StagedOperation): Promise<void> => {
      staging.resolve(staged);
      return this.#decision.promise;
    };
    const operation = { ...destination.operation, decideWithOthers, room: this.#room };
    const publishing = publish(this.#parts, { ...destination, pages, point, operation });
    this.#publishing.push(publishing.catch(staging.reject));
    const staged = await staging.promise;
    this.#staged.push(staged);
    return staged;
  }

  /** Returns whether the catalog has accepted the decision. */
  async #decide(volumes: RestoredVolumes['volumes']): Promise<boolean> {
    const { agent, table, random } = this.#parts;
    const tokens = this.#staged.map(({ token }) => token);
    const changes = this.#staged.flatMap(({ token, begins }) => decide(token, begins));
    const warnings = [...this.#losses];
    await agent.catchUp(STEP_MS);
    for (const { volume } of volumes) {
      // A copy that the application has just decided can be dropped only once it has its name.
      await agent.until((catalog) => !hasDecidedOperation(catalog, volume), STEP_MS);
      for (const old of recordsOf(agent.catalog, volume).values()) {
        if (this.#replaced.has(old.id) || this.#kept.has(old.id) || old.name === MAIN) continue;
        const token = hexadecimal(random, 32);
        tokens.push(token);
        changes.push(
          ...begin({ token, kind: 'drop', old, name: null, isForced: false, copy: null }),
        );
      }
      warnings.push(...(await this.#reserveUndos(volume)));
    }
    try {
      await table.change(
        [...changes, ...this.#leftOut, confirmRestore(this.#token, tokens, { volumes, warnings })],
        STEP_MS,
      );
      return true;
    } catch (error) {
      if (error instanceof QuorliteError && error.code === 'sql') return false;
      throw error;
    }
  }

  /** Returns the warnings of a forced restore. @throws {QuorliteError} for any other */
  async #reserveUndos(volume: string): Promise<string[]> {
    const { agent, operations } = this.#parts;
    if (this.#plan.isUndrop === true) return [];
    const metadata = operations.get(metadataDatabaseOf(volume)).record;
    const all = [metadata, ...recordsOf(agent.catalog, volume).values()];
    const replaced = all.filter(({ id }) => !this.#kept.has(id));
    return await reserveUndos(this.#parts, replaced, this.#plan.isForced);
  }
}

function hasDecidedOperation(catalog: Catalog, volume: string): boolean {
  return catalog.operations.some(
    (one) => one.phase === 'decided' && volumeOfOperation(catalog, one) === volume,
  );
}
