/**
 * The promise of docs/guide/recovery.md, for the disk of any node at any moment:
 *
 * - Each volume and database has a state that has really existed, with all its blobs.
 * - That state is no older than the node's last catch-up with it.
 * - What the node has never had whole is left out by name.
 * - The command has printed the result, and the node reports a loss exactly if there is one.
 *
 * Only a drop, a move to other nodes, and a pin that has given way and said so, end this.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import { type CatchUp, isFile } from './catch-ups.ts';
import type { GroupLife } from './commits.ts';
import { ABSENT, type Content, EMPTY } from './contents.ts';
import type { DiskCopy } from './copies.ts';
import type { PlanLine } from './printed-plan.ts';
import type { Failure, FoundDatabase, Recovered } from './recovered.ts';
import { findCut, type Version, Versions, versionText } from './versions.ts';

/** A failure, or the name under which the run counts a result that keeps the promise. */
export type Verdict = Failure | string;

/** A volume or a database. */
interface Subject {
  readonly kind: PlanLine['kind'];
  readonly name: string;
  readonly lineage: GroupId;
  /** The groups of the database, or of the volume's metadata. */
  readonly lives: readonly GroupLife[];
  readonly found: FoundDatabase | undefined;
  readonly line: PlanLine | undefined;
  /** What the node owes. Undefined if it has never caught up, or its pin has given way since. */
  readonly floor: CatchUp | undefined;
  readonly hasGivenWay: boolean;
}

/** A database of a subject, and the versions that have its content. */
interface Part {
  readonly content: Content;
  readonly versions: readonly Version[];
}

const NOT_WHOLE = new Set<PlanLine['outcome'] | undefined>(['left out', 'empty', 'unproven']);

/** Judges what was recovered from one copy. */
export class RecoveryJudge {
  readonly #copy: DiskCopy;
  readonly #recovered: Recovered;
  readonly #versions: Versions;

  constructor(copy: DiskCopy, recovered: Recovered) {
    this.#copy = copy;
    this.#recovered = recovered;
    this.#versions = new Versions(copy, recovered.commits);
  }

  /** Returns one verdict for each volume and database. */
  verdicts(): Verdict[] {
    const heads = this.#recovered.databases.filter(({ record }) => !isFile(record));
    const subjects = heads.map((found) => this.#subjectOf(found.record, found));
    const lineages = new Set(subjects.map(({ lineage }) => lineage));
    // A volume may have adopted a database.
    for (const { record } of this.#recovered.databases) lineages.add(record.lineage);
    for (const { record } of this.#versions.livesOf((one) => !isFile(one)).toReversed()) {
      if (lineages.has(record.lineage) || record.name === null) continue;
      lineages.add(record.lineage);
      const known = this.#copy.ownCatalog.databases
        .values()
        .find(({ name, lineage }) => name !== null && lineage === record.lineage);
      subjects.push(this.#subjectOf(known ?? record, undefined));
    }
    return subjects.map((subject) => {
      const verdict = this.#judge(subject);
      if (typeof verdict === 'string') return `${subject.kind}s ${verdict}`;
      return { ...verdict, text: `the ${subject.kind} ${subject.name} ${verdict.text}` };
    });
  }

  #subjectOf(record: DatabaseRecord, found: FoundDatabase | undefined): Subject {
    const { catchUps, gaveWay, ownCatalog } = this.#copy;
    const kind = record.settings.volume === undefined ? 'database' : 'volume';
    const name = record.settings.volume ?? String(record.name);
    // A recovery may make a database anew. Its ids follow those of the node's own catalog.
    const namesake = ownCatalog.databases.values().find((one) => one.name === record.name);
    const isNew = found !== undefined && record.lineage > ownCatalog.newestId;
    const isKnown = this.#versions
      .livesOf((one) => one.lineage === record.lineage)
      .some((life) => life.record.name === record.name);
    const { lineage } = isNew && !isKnown ? (namesake ?? record) : record;
    const catchUp = catchUps.get(lineage);
    const hasGivenWay = (gaveWay.get(name) ?? 0) > (catchUp?.tick ?? 0);
    return {
      kind,
      name,
      lineage,
      lives: this.#versions.livesOf((one) => one.lineage === lineage),
      found,
      line: this.#recovered.plan(kind, name),
      floor: hasGivenWay ? undefined : catchUp,
      hasGivenWay,
    };
  }

  #judge(subject: Subject): Verdict {
    const { found, line, lives, floor } = subject;
    if (lives.some(({ wasPlaced }) => wasPlaced)) return 'that were moved to some nodes';
    if (found === undefined) return this.#judgeMissing(subject);
    if (NOT_WHOLE.has(line?.outcome)) return this.#judgeLeftOut(subject, found);
    const { content, record } = found;
    const { volume, attached } = record.settings;
    const isMovedIn = typeof content !== 'string' && content.folder !== null;
    const isUnfinished = attached === undefined ? !isMovedIn : attached.unfinished === true;
    if (volume !== undefined && isUnfinished)
      return floor?.exists === true
        ? { kind: 'an older state', text: 'was whole, and is unfinished' }
        : 'whose creation is unfinished';
    if (lives.length === 0 && content === EMPTY) return 'whose creation had not committed';
    const parts = this.#partsOf(subject, found);
    if (!Array.isArray(parts)) return parts;
    const cut = this.#cutOf(subject, parts);
    if ('kind' in cut) return cut;
    if (volume !== undefined && !isMovedIn)
      return { kind: 'a mixed state', text: 'has only a part of its first files' };
    if (found.unreadable !== null) return { kind: 'unreadable', text: found.unreadable };
    const failure = this.#checkLine(subject, cut) ?? this.#checkStates(subject, parts);
    return failure ?? (subject.hasGivenWay ? 'whose pin gave way' : `whole (${line?.outcome})`);
  }

  #judgeMissing(subject: Subject): Verdict {
    const { lineage, floor, line } = subject;
    if (this.#wasDropped(subject)) return 'that were dropped';
    if (floor?.exists === true) return { kind: 'gone', text: 'was whole, and is gone' };
    const isListed = this.#copy.ownCatalog.databases
      .values()
      .some((one) => one.name !== null && one.lineage === lineage);
    if (!isListed) return 'of which the node had not heard';
    if (line?.outcome !== 'dropped')
      return { kind: 'a false plan', text: `is gone, and the plan says: ${line?.outcome}` };
    return subject.hasGivenWay ? 'whose pin gave way' : 'that were never whole';
  }

  #wasDropped({ lives, floor }: Subject): boolean {
    return this.#versions.matching(lives, ABSENT).some((drop) => isNoOlder(drop, floor));
  }

  #judgeLeftOut(subject: Subject, { mount, content }: FoundDatabase): Verdict {
    const outcome = subject.line?.outcome;
    // The node may have applied a drop, and lack the copy with which that was undone.
    if (subject.floor?.exists === true && !this.#wasDropped(subject))
      return { kind: 'gone', text: `was whole, and is ${outcome}` };
    if (outcome === 'left out' && mount === 'mounted')
      return { kind: 'a false plan', text: 'is left out, and can be mounted' };
    if (outcome === 'empty' && content !== EMPTY)
      return { kind: 'a false plan', text: 'is not empty' };
    return subject.hasGivenWay ? 'whose pin gave way' : 'that were never whole';
  }

  /** Returns the database, or the metadata and each SQLite file that it names. */
  #partsOf({ name, lives }: Subject, { content, record }: FoundDatabase): Part[] | Failure {
    if (typeof content === 'string') return { kind: 'unreadable', text: content };
    const parts = [{ content, versions: this.#versions.matching(lives, content) }];
    const tokens = record.settings.volume === undefined ? [] : (content.folder?.tokens ?? []);
    for (const token of tokens) {
      const isOwn = (one: DatabaseRecord): boolean => one.settings.volume === `${name}/${token}`;
      const file = this.#recovered.databases.find((one) => isOwn(one.record))?.content ?? ABSENT;
      if (typeof file === 'string') return { kind: 'unreadable', text: file };
      const versions = this.#versions.matching(this.#versions.livesOf(isOwn), file);
      parts.push({ content: file, versions });
    }
    return parts;
  }

  #cutOf({ floor }: Subject, parts: readonly Part[]): readonly Version[] | Failure {
    const lists = parts.map(({ versions }) => versions);
    const places = lists.map((list) => list.slice(-2).map(versionText).join(' or ') || 'unknown');
    const text = `has ${places.join(', ')}`;
    const unknown = parts.find(({ versions }) => versions.length === 0);
    if (unknown !== undefined) {
      const isLacking = unknown.content === ABSENT || unknown.content === EMPTY;
      return { kind: isLacking ? 'a missing database' : 'unknown pages', text };
    }
    if (findCut(lists) === null) return { kind: 'a mixed state', text };
    const cut = findCut(lists.map((list) => list.filter((one) => isNoOlder(one, floor))));
    if (cut !== null) return cut;
    const lacked = lists.flatMap((list) => list.at(-1) ?? []).filter((it) => !isNoOlder(it, floor));
    const owed = lacked.flatMap(({ next }) => next ?? []).map(versionText);
    return { kind: 'an older state', text: `${text}, and had caught up with ${owed.join(', ')}` };
  }

  /** Compares the printed outcome with the result, and with the losses that the node reports. */
  #checkLine({ kind, name, lineage, line }: Subject, cut: readonly Version[]): Failure | null {
    const { applied, ownCatalog, settled } = this.#copy;
    const outcome = line?.outcome;
    const loss = this.#recovered.losses.find((text) => isAbout(text, `${kind} ${name}`));
    const takenBack = cut
      .flatMap(({ next }) => next ?? [])
      .filter(({ group }) => (ownCatalog.databases.get(group)?.name ?? null) !== null)
      .find(({ group, index }) => index <= (applied.get(group) ?? -1));
    if (outcome === 'continues' && takenBack !== undefined)
      return { kind: 'a false plan', text: `continues without ${versionText(takenBack)}` };
    if (outcome === 'continues')
      return loss === undefined ? null : { kind: 'an unplanned loss', text: `continues: ${loss}` };
    if (outcome !== 'goes back')
      return { kind: 'a false plan', text: `is whole, and the plan says: ${outcome}` };
    if (settled.has(lineage) && takenBack === undefined)
      return { kind: 'a false warning', text: 'has all its commits, and is said to go back' };
    const isReported = this.#recovered.losses.some((text) => isAbout(text, name));
    return isReported ? null : { kind: 'a silent loss', text: 'goes back without a report' };
  }

  /** Compares the printed states and their time with the pages that the node has. */
  #checkStates({ name, line }: Subject, parts: readonly Part[]): Failure | null {
    if (line === undefined || line.states.length === 0) return null;
    const states = line.states.map(({ group, index }) => this.#versions.stateAt(group, index));
    const unlinked = parts[0]?.content.folder?.unlinked.map((token) => `${name}/${token}`) ?? [];
    const isLinked = (group: GroupId): boolean =>
      !unlinked.includes(this.#copy.commits.lives.get(group)?.record.settings.volume ?? '');
    const printed = line.states.flatMap(({ group }, at) =>
      isLinked(group) ? (states[at]?.content ?? EMPTY) : [],
    );
    const found = parts.map(({ content }) => content).filter((one) => one !== ABSENT);
    if (sumsText(printed) !== sumsText(found))
      return { kind: 'a false plan', text: `does not have ${JSON.stringify(line.states)}` };
    if (line.time === null) return null;
    const commits = line.states.flatMap(({ group, index }) =>
      this.#copy.commits
        .changesOf(group)
        .slice(1)
        .filter(({ seen }) => seen.index <= index && seen.seenMs <= this.#copy.atMs)
        .slice(-1),
    );
    // Entries that change no page have stamps too, so any of those may count as the last commit.
    const stamps = [...commits, ...states].map((state) => state?.seen.clockMs ?? 0);
    const fromMs = Math.max(0, ...stamps.slice(0, commits.length));
    const timeMs = Date.parse(line.time);
    if (timeMs >= fromMs && (timeMs <= Math.max(...stamps) || states.includes(undefined)))
      return null;
    return { kind: 'a false time', text: `is not of ${line.time}, but of ${stamps.join()} ms` };
  }
}

function isNoOlder({ next }: Version, floor: CatchUp | undefined): boolean {
  return next === null || floor === undefined || next.doneTick > floor.tick;
}

/** Whether a text has these words, and not only the beginning of a longer name. */
function isAbout(text: string, words: string): boolean {
  return ` ${text.replaceAll(/"|[,.:;](?= |$)/g, '')} `.includes(` ${words} `);
}

/** The files may come in any order. */
function sumsText([head, ...files]: readonly Content[]): string {
  return [head?.sum, ...files.map(({ sum }) => sum).sort((a, b) => a - b)].join();
}
