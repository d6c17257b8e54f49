/**
 * Fills a new cluster from an archive. One transaction of the catalog adds the users, and reserves
 * the name of every database with a row of an operation. The reconciler fills these names, so a
 * later leader goes on where an earlier one has stopped, and no client can take one meanwhile.
 */

import { accountOf } from '../../base/disk/account.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { isOutcomeUnknown, isWorthRetry } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { below, type Random } from '../../base/pure/prng.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { isError } from '../../base/pure/realms.ts';
import { sh } from '../../base/pure/sh.ts';
import { restoreWhenRoom } from '../../base/system/restore-room.ts';
import type { VolumeBlobs } from '../../database/blobs/volume-blobs.ts';
import { LATEST, type Moment, momentText } from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import { moved } from '../../database/state/failure.ts';
import { FIRST_GROUP } from '../../replication/host/node-ports.ts';
import { type DatabaseSettings, metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';
import { noted, notedStart, type Notes, readNotes } from '../catalog/archive-notes.ts';
import { type Change, workOf } from '../catalog/ask.ts';
import { beginLeftOut } from '../catalog/left-out.ts';
import { isMetadataDatabase, MAIN } from '../catalog/names.ts';
import { skipLostTenures } from '../catalog/tenures.ts';
import { decide, plan, unplan } from '../catalog/transitions.ts';
import { USERS_TABLE } from '../catalog/users-table.ts';
import { checkMinimum, checkNames } from '../control/chains.ts';
import type { StagedOperation } from '../control/operations.ts';
import { STEP_MS } from '../control/parts.ts';
import { aborted } from '../control/staging.ts';
import type { ClusterParts } from '../databases/cluster-parts.ts';
import { makePages } from '../history/local-history.ts';
import { publish } from '../history/publish.ts';
import { takeAppVersion } from './app-version.ts';
import type { ArchivedBlobs } from './blobs/archived-blobs.ts';
import { Archive } from './branches/archive.ts';
import { readerOf } from './branches/read.ts';
import type { BranchId } from './branches/records.ts';
import { type ClusterChoice, momentBeforeDamage } from './choose.ts';
import { type Access, NoArchive } from './encrypted-store.ts';
import { lastWritten, type Manifest } from './manifest.ts';
import type { Reader } from './reader.ts';
import { isVolumeFile, rebuildIntact, refusalOfLosses } from './restore-consent.ts';
import { reportRestoreLoss } from './restore-losses.ts';
import { type ArchiveSource, explained, readingArchive } from './restore.ts';

const LOOK_MS = 50;

/** A node says why it waits after this long. */
const PATIENCE_MS = 10_000;

/**
 * The id of a change has the id of its group, so a restored cluster must not reuse those of the
 * clusters before it. The archive may not know all of these, and a fixed step at each restore would
 * use up the 32 bits. So the ids begin at a random point in this range, far above the usual.
 */
const RESTORED_GROUPS = { from: 100_000_000, count: 900_000_000 };

/** Where a cluster is restored from. */
export interface RestoreSource {
  readonly access: Access;
  readonly moment: Moment;
  /** Whether the cluster goes on to write this archive. Otherwise it may be a trial. */
  readonly isContinued: boolean;
  /** Whether an empty archive means that the cluster starts empty, and is no error. */
  readonly mayBeEmpty: boolean;
  /** Whether the archive is known to have had content. That overrides `mayBeEmpty`. */
  readonly isRequired: boolean;
  /** Whether a database or a volume may be earlier than `moment`, or be left out. */
  readonly allowsEarlier: boolean;
  readonly volumes: VolumeRestoreSteps;
}

/** The steps that must know the format of volumes. */
export interface VolumeRestoreSteps {
  /** Chooses all databases, so that each volume is of one moment. */
  readonly align: (
    source: ArchiveSource,
    moment: Moment,
    allowsEarlier: boolean,
  ) => Promise<ClusterChoice>;
  readonly fetchBlobs: (
    parts: ClusterParts,
    blobs: ArchivedBlobs,
    folder: { readonly volume: string; readonly pages: PageFile },
  ) => Promise<void>;
}

/** What the archive has for the cluster. `reader` is null if it has never been written. */
interface Found extends ClusterChoice {
  /** The branch that has served at the moment. */
  readonly reader: Reader | null;
  /** The branch that the cluster replaces. It has the newest users. */
  readonly head: { readonly id: BranchId; readonly manifest: Manifest } | null;
}

/** The part of one node in the restore of its cluster. */
export class ClusterRestore {
  /** Whether `run` has found the cluster new, or only partly restored. */
  hasRestored = false;
  readonly #parts: ClusterParts;
  readonly #source: RestoreSource;
  #found: Promise<Found> | null = null;
  #hasReported = false;
  /** Names all losses, once the first has been met without consent. */
  #refusal: Promise<QuorliteError> | null = null;
  /** The error that ends the restore, and stops the node. */
  #failure: QuorliteError | null = null;

  constructor(parts: ClusterParts, source: RestoreSource) {
    this.#parts = parts;
    this.#source = source;
    parts.reconciler.restore = (name) =>
      restoreWhenRoom(parts.scope, () => this.#fill(name)).catch((error: unknown) => {
        if (!isPassing(error)) this.#failure ??= QuorliteError.from(error, 'disk');
        throw error;
      });
  }

  /** Resolves when the cluster is restored, or was not new. @throws {QuorliteError} */
  async run(): Promise<void> {
    const { agent, clock, logger, scope } = this.#parts;
    let tellAt = clock.now() + PATIENCE_MS;
    using pins = new CleanupStack();
    const pinned = new Set<VolumeBlobs>();
    for (; !agent.isStopped; await scope.sleep(LOOK_MS)) {
      // No database names the blobs of an interrupted attempt, but the next attempt needs them.
      for (const blobs of this.#parts.node.blobs.volumes) {
        if (!pinned.has(blobs)) pins.use(blobs.pins.pin());
        pinned.add(blobs);
      }
      if (this.#failure !== null) {
        logger.warn?.(
          'The cluster lacks databases until a start with --restore-from has succeeded',
        );
        throw this.#failure;
      }
      try {
        if (agent.knowsUsers && (await restoreWhenRoom(scope, () => this.#advance()))) return;
      } catch (error) {
        if (!isPassing(error)) throw error;
        logger.info?.('The restore has to wait', { reason: messageOf(error) });
        await scope.sleep(4 * LOOK_MS);
      }
      if (clock.now() < tellAt) continue;
      tellAt = clock.now() + 6 * PATIENCE_MS;
      const text = 'Waiting for the leader to restore the cluster. It needs --restore-from too';
      if (!this.#parts.node.isLeader)
        logger.info?.(text, { databases: agent.catalog.planned.size });
    }
  }

  /** Takes the next step if this node leads. Returns whether nothing is left to wait for. */
  async #advance(): Promise<boolean> {
    const { agent, node, table, catalog } = this.#parts;
    const notes = await readNotes(table);
    if (notes.restore === 'done') return true;
    if (notes.restore === undefined && !(await this.#isNew())) {
      // The plan makes the cluster look used, and may have come after the notes were read.
      return (await readNotes(table)).restore === undefined;
    }
    this.hasRestored = true;
    if (!node.isLeader) return false;
    if (node.isWitness) await catalog.transferLeadership(null, STEP_MS);
    else if (notes.restore !== 'planned') await this.#plan(notes);
    else if (agent.catalog.planned.size === 0) await this.#end();
    return false;
  }

  /** Whether nobody has stored anything in the cluster. */
  async #isNew(): Promise<boolean> {
    const { agent, node } = this.#parts;
    const { newestId, users } = agent.catalog;
    const isUpgrade = node.opened.storage.directory.createdBy.startsWith('0.1.');
    if (newestId > FIRST_GROUP || users.size > 0 || isUpgrade) return false;
    return !((node.machines.get(FIRST_GROUP)?.bytes ?? 0) > 0) && (await this.#isMainEmpty());
  }

  /** Asks the leader of `main`, because this node may have no copy of it. */
  async #isMainEmpty(): Promise<boolean> {
    const main = this.#parts.agent.named.get(MAIN);
    if (main === undefined || this.#parts.node.held.get(main.record.id)?.isReady !== true)
      throw new QuorliteError('not-ready', `${MAIN} is not open yet`);
    const work = workOf([['PRAGMA page_count']], false);
    const request = {
      ...NO_BOUNDS,
      work,
      level: 'linearizable',
      timeoutMs: STEP_MS,
      forward: true,
    } as const;
    const { body } = await main.held.use((database) => database.query(request, main.epoch));
    const [result] = readTyped(body, false);
    return result?.kind === 'done' && Number(result.values[0]) === 0;
  }

  async #plan(notes: Notes): Promise<void> {
    const { agent, clock, table, operations, logger, losses, random } = this.#parts;
    await operations.upgrade();
    const { head, databases, warnings, losses: damages } = await this.#find(notes);
    // Release 0.3 kept no plan, so a name that exists may have been restored or taken by a client.
    const isBegun = notes.restore === 'begun';
    const hasMain =
      isBegun && !(agent.catalog.databases.has(FIRST_GROUP) && (await this.#isMainEmpty()));
    const isTaken = (name: string): boolean => (name === MAIN ? hasMain : agent.named.has(name));
    const names = [...databases.keys()];
    const { cluster = null, users = [] } = head?.manifest ?? {};
    const number = head === null ? 0 : lastWritten(head.manifest);
    const added = users.map((user): Change => ['REPLACE INTO users VALUES (?, ?)', ...user]);
    const succeeded = this.#source.isContinued ? { restoredFrom: cluster ?? '' } : {};
    const origin = { cluster: cluster ?? '', ...succeeded, number: String(number) };
    const at = String(this.#source.moment.clockMs);
    const isWhole =
      this.#source.moment.clockMs === Infinity && warnings.length + damages.length === 0;
    const changes = [
      ...noted(head === null ? {} : { source: head.id, whole: String(isWhole) }),
      USERS_TABLE,
      isBegun ? CONTINUE : BEGIN,
      ...(isBegun ? noted({ at }) : [...added, ...noted({ ...origin, at })]),
      ...(head === null ? [] : [skipGroups(random), ...takeAppVersion(head.manifest)]),
      ...(names.some(isMetadataDatabase) ? skipLostTenures(clock.calendar()) : []),
      ...plan(names.filter((name) => !isTaken(name))),
    ];
    const report = (message: string): void =>
      problemsOf(logger).raise({ kind: 'restore-loss', subject: message, message });
    for (const warning of warnings) report(warning);
    for (const name of names.filter(
      (one) => isTaken(one) && agent.named.get(one)?.record.begins === 0,
    ))
      report(`The database ${name} is left out: a client has taken its name`);
    // Nobody comes back here once the plan is committed.
    await losses.send(STEP_MS);
    await table.change(changes, STEP_MS).catch((error: unknown) => {
      // Another leader or a client was first.
      throw error instanceof QuorliteError && error.code === 'sql' ? moved() : error;
    });
    if (names.length === 0) logger.warn?.('The archive is empty, so the cluster starts empty');
    if (this.#source.moment.clockMs < Infinity)
      logger.warn?.(
        'The data is of the given time, but the users and settings are the newest ones. ' +
          'For an older version of the application, use quorlite app start --allow-older',
      );
    await agent.catchUp(STEP_MS);
  }

  async #end(): Promise<void> {
    const { agent, table, clock } = this.#parts;
    await agent.catchUp(STEP_MS);
    if (agent.catalog.planned.size > 0) return;
    await table.change([...noted({ restore: 'done' }), ...notedStart(clock.calendar())], STEP_MS);
    await agent.catchUp(STEP_MS);
  }

  /** Reads the archive once. A restore that has begun keeps its time and its branch. */
  async #find({ at, source }: Notes): Promise<Found> {
    const moment = at === undefined ? this.#source.moment : { ...LATEST, clockMs: Number(at) };
    this.#found ??= restoreWhenRoom(this.#parts.scope, () => this.#read(moment, source));
    const found = await this.#found;
    if (this.#hasReported) return found;
    for (const loss of found.losses) await reportRestoreLoss(this.#parts, loss);
    this.#hasReported = true;
    return found;
  }

  async #read(moment: Moment, source: BranchId | undefined): Promise<Found> {
    const { access, mayBeEmpty, isRequired, allowsEarlier, volumes } = this.#source;
    const nothing = { databases: new Map(), warnings: [], losses: [] };
    const opening = readingArchive(access, () => this.#open(moment, source));
    const { reader, head } = await opening.catch((error: unknown) => {
      if (mayBeEmpty && isError(error) && error.cause instanceof NoArchive)
        return { reader: null, head: null };
      throw error;
    });
    // The first cluster may have ended before its first copy was uploaded.
    const isEmpty = Object.values(reader?.manifest.databases ?? {}).every(
      ({ spans }) => spans.length === 0,
    );
    if (isRequired && isEmpty && (reader?.damage ?? null) === null) throw withoutContent(access);
    if (reader === null) return { ...nothing, reader, head };
    return explained(`Cannot restore the cluster from ${access.store.place}`, async () => {
      // The refusal below names this loss together with all others.
      const { moment: placed, warning } = momentBeforeDamage(reader, moment, {
        nowMs: this.#parts.clock.calendar(),
        allowsEarlier: true,
        option: '--restore-earlier',
      });
      const archive = { reader, makePages: (bytes: number) => makePages(this.#parts, bytes) };
      const chosen: ClusterChoice =
        mayBeEmpty && isEmpty ? nothing : await volumes.align(archive, placed, allowsEarlier);
      const losses = warning === null ? chosen.losses : [warning, ...chosen.losses];
      if (losses.length > 0 && !allowsEarlier)
        throw await refusalOfLosses(archive, losses, chosen.databases);
      return { ...chosen, losses, reader, head };
    });
  }

  async #open(
    moment: Moment,
    source: BranchId | undefined,
  ): Promise<Pick<Found, 'reader' | 'head'>> {
    const archive = await Archive.open(this.#source.access, (url) => sh`--restore-from ${url}`);
    const head = archive.branches.find(({ id }) => id === source) ?? archive.present;
    const nowMs = this.#parts.clock.calendar();
    const reader = await archive.read({ moment, nowMs }, head);
    return { reader, head: { id: head.id, manifest: readerOf(head).manifest } };
  }

  /** Publishing the pages may copy them. @throws {QuorliteError} `disk-full` */
  #makePagesToPublish(bytes: number): PageFile {
    const { disk, directory } = this.#parts.node.uploads;
    accountOf(disk).requireRoom(directory, 2 * bytes, 'new');
    return makePages(this.#parts, bytes);
  }

  async #fill(name: string): Promise<void> {
    const parts = this.#parts;
    const { agent, node, table, logger } = parts;
    if (node.isWitness || !node.isLeader) throw moved();
    const { reader, databases } = await this.#find(await readNotes(table));
    await explained(`Cannot restore ${name} from ${this.#source.access.store.place}`, async () => {
      const choice = databases.get(name);
      if (choice === undefined || reader === null)
        throw refusalOf(name, 'the archive no longer has it');
      const source = { reader, makePages: (bytes: number) => this.#makePagesToPublish(bytes) };
      const { state, loss } = await rebuildIntact(source, name, choice);
      if (loss !== null && !this.#source.allowsEarlier && !isVolumeFile(choice)) {
        state?.pages[Symbol.dispose]();
        const unread = [...databases].filter(
          ([one]) => one !== name && agent.catalog.planned.has(one),
        );
        this.#refusal ??= restoreWhenRoom(parts.scope, () =>
          refusalOfLosses(source, [loss], unread),
        );
        throw await this.#refusal;
      }
      using _pages = state?.pages;
      if (loss !== null) await reportRestoreLoss(parts, loss);
      if (loss !== null) await table.change(noted({ whole: 'false' }), STEP_MS);
      if (state === null) {
        await table.change(unplan(name), STEP_MS);
        return;
      }
      const { pages, point } = state;
      const volume = metadataVolumeOf(choice.archived.settings);
      using _pin = volume === null ? null : node.blobs.ofVolume(volume).pins.pin();
      const blobs = reader.blobsOfGroup(choice.archived);
      if (volume !== null) await this.#source.volumes.fetchBlobs(parts, blobs, { volume, pages });
      const check = (): void => {
        if (!agent.catalog.planned.has(name)) throw moved();
      };
      const { isLeftOut = false } = choice.archived;
      const operation = {
        kind: 'restore',
        ...(isLeftOut && { decideWithOthers: (staged: StagedOperation) => this.#leaveOut(staged) }),
        ...(name === MAIN && { confirm: () => this.#confirmUnused() }),
      } as const;
      const settings = settingsForNodes(parts, name, choice.archived.settings);
      await publish(parts, {
        name,
        pages,
        point,
        settings,
        check,
        lastIndex: choice.span.end.index,
        operation,
      });
      logger.info?.('Restored a database', { database: name, state: momentText(point) });
    });
  }

  /** Decides the restore of a volume's metadata, which gets its name and its mark at once. */
  async #leaveOut({ token, made, begins }: StagedOperation): Promise<void> {
    const changes = [...beginLeftOut(made, 'beginning'), ...decide(token, begins)];
    const { rows } = await this.#parts.table.change(changes, STEP_MS);
    if (rows[0]?.['phase'] !== 'decided') throw aborted();
  }

  /** A node without the option may have accepted a write before it heard of the plan. */
  async #confirmUnused(): Promise<void> {
    const main = this.#parts.node.held.get(FIRST_GROUP);
    if (main === undefined) throw moved();
    await main.use((database) => database.caughtUp(STEP_MS));
    if (main.status().databaseBytes > 0) throw refusalOf(MAIN, 'a client has written to it');
  }
}

/** Returns the settings of an archived database, without a chain whose nodes the cluster lacks. */
export function settingsForNodes(
  { node, logger }: ClusterParts,
  name: string,
  settings: Partial<DatabaseSettings>,
): Partial<DatabaseSettings> {
  const { protocol, chain = {}, ...others } = settings;
  if (protocol !== 'chain') return others;
  try {
    checkNames(chain, node.members, null);
    checkMinimum(chain, node.members);
    node.checkMayFound(true);
    return settings;
  } catch (error) {
    const fields = { database: name, reason: messageOf(error) };
    const message = `The restored database ${name} uses Raft instead of a chain: ${fields.reason}`;
    problemsOf(logger).raise({ kind: 'restore-differs', subject: name, message, fields });
    return others;
  }
}

/** These fail, and with them the plan, unless the cluster is still new, or still as 0.3 left it. */
const BEGIN: Change = [
  `INSERT INTO archive SELECT 'restore',
   iif(seq = ${FIRST_GROUP} AND NOT EXISTS (SELECT 1 FROM users), 'planned', NULL)
   FROM sqlite_sequence WHERE name = 'databases'`,
];
const CONTINUE: Change = [
  "UPDATE archive SET value = iif(value = 'begun', 'planned', NULL) WHERE key = 'restore'",
];

function skipGroups(random: Random): Change {
  const newest = RESTORED_GROUPS.from + below(random, RESTORED_GROUPS.count);
  return ["UPDATE sqlite_sequence SET seq = max(seq, ?) WHERE name = 'databases'", BigInt(newest)];
}

function withoutContent({ store }: Access): QuorliteError {
  const text = `Cannot restore the cluster from ${store.place}: the archive has no content`;
  const remedy = 'Check its URL and its mount. To start empty, switch --restore-required off';
  return new QuorliteError('configuration', `${text}. ${remedy}`);
}

function refusalOf(name: string, reason: string): QuorliteError {
  const remedy = 'To go on without it, start without --restore-from, and run';
  return new QuorliteError(
    'not-kept',
    `${reason}. ${remedy}: ` + sh`quorlite database drop ${name}`,
  );
}

/** Whether a step of a restore may succeed if it is repeated. */
export function isPassing(error: unknown): boolean {
  const isLate = error instanceof QuorliteError && error.code === 'timeout';
  return isLate || isOutcomeUnknown(error) || isWorthRetry(error, 'soon', 'elsewhere');
}
