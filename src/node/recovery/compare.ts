/** Chooses between the node and the archive, for each volume and database. It changes nothing. */

import { nullIf } from '../../base/system/failures.ts';
import { chooseByName } from '../../cluster/archive/choose.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import { groupOf, keyOf, lastWritten } from '../../cluster/archive/manifest.ts';
import {
  type ComparedNode,
  type HasState,
  laterCatalogOf,
  newerInArchive,
} from '../../cluster/archive/newer.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import type { NewerInArchive, Survived } from '../../cluster/catalog/survived.ts';
import {
  type ArchiveChoice,
  type Comparison,
  type ConsistentState,
  type GroupState,
  isPresent,
  type OwnSubject,
  type Preference,
  stateIn,
  type Subject,
} from '../../cluster/databases/recovery-plan.ts';
import type { SurvivingCatalog } from '../../cluster/databases/surviving-data.ts';
import { LATEST } from '../../database/history/moment.ts';
import { type ArchivedMoment, momentFromArchive } from '../../volume/past/from-archive.ts';
import type { FileState } from '../../volume/past/moment.ts';
import { settingsToTake } from './archived-catalog.ts';
import { takeOtherName, withNamesakesPaired } from './names.ts';
import { hasAllCommits, hasGoneOn, type Pasts, pastsOf, pastsOfRemains } from './pasts.ts';
import { lineageInArchive, strangersIn, withStrangersApart } from './strangers.ts';

/** What is compared. */
export interface Sides {
  readonly archive: ArchiveSource;
  readonly survived: Survived;
  readonly found: SurvivingCatalog;
  readonly own: readonly OwnSubject[];
  readonly hasState: HasState;
  readonly preference: Preference;
}

/** What the archive has of a subject. */
interface Offer extends Pick<ArchiveChoice, 'change' | 'clockMs' | 'states' | 'warning'> {
  /** Whether the archive has something that the node's logs lack. */
  readonly isNewer: boolean;
  /** Whether it follows the node's state, given that both are of one past. */
  readonly follows: (own: ConsistentState) => boolean;
}

/** @throws {QuorliteError} `disk` if the archive cannot be read; `disk-full` */
export async function compareWithArchive(sides: Sides): Promise<Comparison> {
  return await new Comparer(sides).run();
}

/** Returns the archive's last consistent state of a volume, or the damage that prevents it. */
export async function archivedVolume(
  archive: ArchiveSource,
  { name: volume, lineage }: Subject,
): Promise<ArchivedMoment | string | null> {
  const found = await momentFromArchive(archive, { volume, moment: LATEST, only: [] })
    .catch(nullIf('not-kept', 'unknown-database'))
    .catch(damageOf);
  if (found === null || typeof found === 'string') return found;
  if (groupOf(found.metadata.group.lineage) === lineageInArchive(lineage)) return found;
  // The search has gone back to a dropped volume of the same name.
  found[Symbol.dispose]();
  return null;
}

class Comparer {
  readonly #sides: Sides;
  readonly #node: ComparedNode;
  readonly #losses: Comparison['losses'][number][] = [];
  readonly #names: Set<string | null>;

  constructor(sides: Sides) {
    const { archive, survived, found, hasState } = sides;
    const laterCatalog = laterCatalogOf(archive.reader.ownManifest, survived, found);
    const archived = Object.values(archive.reader.manifest.databases);
    this.#sides = sides;
    this.#node = { survived, hasState, laterCatalog };
    this.#names = new Set(
      [...found.catalog.databases.values(), ...archived].map(({ name }) => name),
    );
  }

  async run(): Promise<Comparison> {
    const { reader } = this.#sides.archive;
    const { manifest } = reader;
    const own = new Map(this.#sides.own.map((subject) => [subject.lineage, subject]));
    const ownSide = { ...this.#node, catalog: this.#sides.found.catalog, subjects: own };
    const strangers = await strangersIn(reader, ownSide);
    const newer = withStrangersApart(newerInArchive(manifest, this.#node), strangers);
    const changes = newer.filter(({ kind }) => kind === 'writes' || kind === 'drop');
    const choices: ArchiveChoice[] = [];
    // These give their names up in the archive. A volume is never renamed.
    const moved = new Set(
      newer.flatMap(({ kind, volume, lineage }) =>
        kind === 'drop' || volume === null ? lineage : [],
      ),
    );
    const isNamesake = (subject: Subject, one: OwnSubject): boolean =>
      one.kind === subject.kind && one.name === subject.name && !moved.has(one.lineage);
    const add = async (subject: Subject, offer: Offer | null): Promise<void> => {
      const rival =
        own.get(subject.lineage) ?? own.values().find((one) => isNamesake(subject, one));
      const choice = offer && (await this.#choose(subject, offer, rival));
      if (rival !== undefined) own.delete(rival.lineage);
      if (choice !== null) choices.push(choice);
    };
    for (const change of changes) {
      const { volume, name, lineage } = change;
      const subject = {
        kind: volume === null ? 'database' : 'volume',
        name: volume ?? name,
        lineage,
      } as const;
      await add(subject, await this.#offerOf(subject, change));
    }
    // The comparison of the logs says nothing about a state before their ends.
    for (const subject of own.values()) {
      const state = stateIn(subject);
      const { kind, name, lineage } = subject;
      if (kind === 'volume' && (state === null || !isPresent(state)))
        await add({ kind, name, lineage }, await this.#offerOfVolume(subject, false));
    }
    const catalog = this.#chooseCatalog(newer);
    const through = lastWritten(manifest);
    const { branch } = this.#sides.survived;
    return {
      through,
      ...(branch !== undefined && { branch }),
      newer,
      strangers,
      catalog,
      choices: withNamesakesPaired(choices, this.#sides.own),
      losses: this.#losses,
    };
  }

  async #choose(
    subject: Subject,
    offer: Offer,
    rival: OwnSubject | undefined,
  ): Promise<ArchiveChoice | null> {
    const { change, clockMs, states, warning } = offer;
    const { lineage } = rival ?? subject;
    const own = stateIn(rival);
    // A node with the later catalog has had the subject, so its state is the drop.
    const hasDropped = rival === undefined && this.#node.laterCatalog === 'node';
    let pasts: Pasts = lineage === subject.lineage && !hasDropped ? 'one' : 'two';
    if (own !== null && pasts === 'one') pasts = await this.#pastsOf(own, offer);
    // A consistent state of the archive is better than a left-out volume, but a drop may not be.
    const remains = change === 'drop' ? rival?.remains : undefined;
    // Nothing shows what a damaged log has.
    const dropsDamaged = change === 'drop' && rival?.state === 'unusable';
    if (dropsDamaged) pasts = 'two';
    if (remains !== undefined && pasts === 'one')
      pasts = await pastsOfRemains(this.#sides.archive.reader, this.#node.survived, remains);
    const hasOwnPast = own !== null || hasDropped || dropsDamaged || remains !== undefined;
    const lineages = { lineage, archivedLineage: subject.lineage };
    const choice = { ...subject, ...lineages, change, clockMs, states, warning };
    if (!hasOwnPast || pasts === 'one') {
      const isLater = own === null || offer.follows(own);
      return isLater ? { ...choice, otherPast: null, source: 'archive' } : null;
    }
    const { all, byName } = this.#sides.preference;
    const side =
      byName.findLast(([name]) => name === subject.name || name === rival?.name)?.[1] ?? all;
    return {
      ...choice,
      otherPast: takeOtherName(subject, this.#names),
      source: side ?? 'undecided',
    };
  }

  async #pastsOf(own: ConsistentState, { isNewer, states, follows }: Offer): Promise<Pasts> {
    const { reader } = this.#sides.archive;
    const { survived } = this.#node;
    // Without newer entries in the archive, the node is known to have had all of it.
    if (!isNewer) return 'one';
    if (hasGoneOn(survived, own)) return 'two';
    if (follows(own) && !(await hasAllCommits(reader, survived, { own, offered: states })))
      return 'two';
    const offered = (states[0] ?? own.states[0]).group;
    return await pastsOf(reader, this.#node, { own, offered });
  }

  async #offerOf(subject: Subject, { kind, timeMs }: NewerInArchive): Promise<Offer | null> {
    if (kind === 'drop')
      return {
        change: kind,
        clockMs: timeMs,
        states: [],
        warning: null,
        isNewer: true,
        follows: () => true,
      };
    if (subject.kind === 'volume') return await this.#offerOfVolume(subject, true);
    const { archived, span, warning } = chooseByName(
      this.#sides.archive.reader,
      subject.name,
      LATEST,
    );
    const state = { group: groupOf(archived.key), index: span.end.index };
    const follows = ({ states: [own] }: ConsistentState): boolean => isAfter(state, own);
    return { change: 'writes', clockMs: timeMs, states: [state], warning, isNewer: true, follows };
  }

  async #offerOfVolume(subject: Subject, hasWrites: boolean): Promise<Offer | null> {
    const found = await archivedVolume(this.#sides.archive, subject);
    using moment = typeof found === 'string' ? null : found;
    const damage =
      typeof found === 'string' ? found : moment?.isDamaged === true ? moment.lack : null;
    const volume = `The volume ${subject.name}`;
    if (damage !== null)
      this.#losses.push({
        text: `${volume} lacks later changes of the archive, because ${damage}`,
        isDamage: true,
      });
    if (hasWrites && moment?.lack !== null)
      this.#losses.push({
        text: `${volume} may lack later changes, of which the archive has only a part`,
        isDamage: false,
      });
    if (moment === null) return null;
    const { metadata, files, clockMs, warning } = moment;
    const root = { group: groupOf(metadata.group.key), index: metadata.point.index };
    const isOwnCluster = metadata.group.key === keyOf(this.#node.survived.cluster, root.group);
    const sum = metadata.pages.sum(1, metadata.pages.pageCount, 0);
    const follows = (own: ConsistentState): boolean => {
      const [ownRoot, ...ownFiles] = own.states;
      if (root.group !== ownRoot.group || sum !== own.sum)
        return isOwnCluster && isAfter(root, ownRoot);
      // With the same metadata, only commits and loads of single files can differ.
      return ownFiles.some((one) => hasLaterFile(files.get(String(one.token)), one));
    };
    const states = [root, ...files.values().map(groupStateOf)];
    return { change: 'writes', clockMs, states, warning, isNewer: hasWrites, follows };
  }

  #chooseCatalog(newer: readonly NewerInArchive[]): Comparison['catalog'] {
    const { laterCatalog, survived } = this.#node;
    const { archive, found, own, preference } = this.#sides;
    const { manifest } = archive.reader;
    if (survived.takenThrough === lastWritten(manifest)) return 'node';
    if (laterCatalog !== 'two pasts') return laterCatalog;
    const names = new Map(own.map(({ lineage, name }) => [lineage, name]));
    // A database with later writes may have another name too.
    const isRenamed = ({ kind, volume, lineage, name }: NewerInArchive): boolean =>
      kind === 'writes' && volume === null && (names.get(lineage) ?? name) !== name;
    const differs =
      newer.some(({ kind }) => kind === 'name' || kind === 'users') ||
      newer.some(isRenamed) ||
      (manifest.appVersion ?? null) !== found.catalog.orders.version ||
      settingsToTake(manifest, survived, found.catalog).length > 0;
    return differs ? (preference.all ?? 'undecided') : 'node';
  }
}

/** Within one past, a later group has replaced an earlier one. */
export function isAfter(one: GroupState, other: GroupState): boolean {
  return one.group === other.group ? one.index > other.index : one.group > other.group;
}

function hasLaterFile(archived: FileState<Keyed> | undefined, own: GroupState): boolean {
  if (archived === undefined) return false;
  const state = groupStateOf(archived);
  return isAfter(state, own) && (state.group > own.group || archived.isCommit === true);
}

function groupStateOf({ group, index }: FileState<Keyed>): GroupState {
  return { group: groupOf(group.key), index };
}
