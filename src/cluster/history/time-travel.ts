import { must } from '../../base/pure/assert.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { Caller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Commit, HistoryWindow, Restored } from '../../base/pure/history.ts';
import { sh } from '../../base/pure/sh.ts';
import { commitsOf } from '../../database/history/commits.ts';
import {
  LATEST,
  type Moment,
  momentText,
  parseMoment,
  placeOf,
  timeText,
} from '../../database/history/moment.ts';
import { noData } from '../../database/requests/no-data.ts';
import { moved } from '../../database/state/failure.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { checkNotLost } from '../catalog/lost-periods.ts';
import { checkName, unknownDatabase } from '../catalog/names.ts';
import { holdersFirst } from '../catalog/placement/placement.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { checkFilled, keepDropped, keepMetadata, protectionOf } from '../catalog/volume-rules.ts';
import { STEP_MS } from '../control/parts.ts';
import { Peers, refuseIfSick } from '../control/peers.ts';
import { cancelled } from '../control/staging.ts';
import type { CommitsRequest, RestoreRequest } from '../local/registry.ts';
import { Admission } from './admission.ts';
import { type OwnHolder, retiredIn, timelineOf } from './holders.ts';
import { makePages, rebuildIn, sinceMsOf, withSource } from './local-history.ts';
import { checkOtherSource, type HasTenant, isOtherDatabase } from './other-database.ts';
import { type LoadParts, publish, settingsAnew } from './publish.ts';
import type { Timeline } from './timeline.ts';
import { type Reservation, warningsOf } from './undos.ts';

/** A client's clock may be this far ahead. */
export const AHEAD_MS = 1000;

/** How long another node may work on a request. */
const FORWARDED_MS = 86_400_000;

/** The longest list of commits. */
const COMMITS_MAX = 10_000;

/** After these errors, another node may still have the history. */
const LACKING = new Set(['not-kept', 'corrupt', 'no-data', 'unavailable']);

type Question =
  | ({ readonly kind: 'restore'; readonly name: string } & Omit<RestoreRequest, 'caller'>)
  | { readonly kind: 'fork'; readonly name: string; readonly at: string; readonly to: string }
  | ({ readonly kind: 'commits'; readonly name: string } & CommitsRequest);

/** The parts of a node, and the signal that the client of a request has left. */
type Asked = LoadParts & { readonly signal: AbortSignal };

/** The commits that one node has, and whether it is sure to lack none. */
interface Commits {
  readonly commits: readonly Commit[];
  readonly isAll: boolean;
}

/** Lists, forks and restores earlier states. A node that lacks one passes the request on. */
export class TimeTravel {
  readonly #parts: LoadParts;
  readonly #hasTenant: HasTenant;
  readonly #peers: Peers<Question>;
  /** A restore may take an hour, and a listing must not wait for that. */
  readonly #admissions = { restores: new Admission(), listings: new Admission() };

  constructor(parts: LoadParts, hasTenant: HasTenant) {
    this.#hasTenant = hasTenant;
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.history, async (question, signal) => {
      refuseIfSick(parts.node);
      return encodeText(JSON.stringify(await this.#admit(question, signal)));
    });
  }

  restore(name: string, { caller, ...request }: RestoreRequest): Promise<Restored> {
    return this.#anywhere({ kind: 'restore', name, ...request }, caller);
  }

  async fork(
    name: string,
    { to, at }: { to: string; at: string },
    caller?: Caller,
  ): Promise<DatabaseRecord> {
    checkName(to);
    const made = await this.#anywhere<DatabaseRecord>({ kind: 'fork', name, at, to }, caller);
    await this.#parts.agent.tryCatchUp(STEP_MS);
    return made;
  }

  /** A node that joined late or was down lacks some commits, so the others add theirs. */
  async commits(
    name: string,
    request: CommitsRequest,
    caller?: Caller,
  ): Promise<readonly Commit[]> {
    const { limit } = request;
    if (!Number.isInteger(limit) || limit < 1 || limit > COMMITS_MAX) {
      const text = `Cannot list commits: the limit must be from 1 to ${COMMITS_MAX}`;
      throw new QuorliteError('invalid-request', text);
    }
    const found = new Map<number, Commit>();
    const question = { kind: 'commits', name, ...request } as const;
    await this.#anywhere<Commits>(question, caller, ({ commits, isAll }) => {
      for (const commit of commits) found.set(commit.index, commit);
      return isAll;
    });
    return [...found.values()].sort((a, b) => b.index - a.index).slice(0, limit);
  }

  /** Returns the window of each of `names` that has one on this node. */
  windows(names: readonly string[]): ReadonlyMap<string, HistoryWindow> {
    const windows = new Map<string, HistoryWindow>();
    const retired = retiredIn(this.#parts.agent.catalog);
    for (const name of names) {
      const record = this.#parts.agent.named.get(name)?.record;
      if (record === undefined || record.settings.historyMs === 0) continue;
      const { settings } = record;
      const lineage = [...(retired.get(record.lineage) ?? []), record];
      const sinceMs = sinceMsOf(this.#parts, lineage);
      const oldestMs = this.#parts.node.clock.horizonMs(settings.historyMs);
      if (sinceMs !== null) windows.set(name, { from: timeText(Math.max(sinceMs, oldestMs)) });
    }
    return windows;
  }

  /** Asks one node after another until an answer is enough, and returns the last answer. */
  async #anywhere<T>(
    question: Question,
    caller: Caller | undefined,
    isEnough: (answer: T) => boolean = () => true,
  ): Promise<T> {
    const asking = new AbortController();
    caller?.onDisconnect(() => asking.abort(cancelled()));
    const patience = { timeoutMs: FORWARDED_MS, signal: asking.signal };
    let answer: T | null = null;
    const failures = new Map<string, QuorliteError>();
    const { id: self } = this.#parts.node;
    const record = this.#parts.agent.named.get(question.name)?.record;
    for (const id of holdersFirst(
      [self, ...this.#peers.others],
      record,
      this.#parts.node.members,
    )) {
      try {
        answer = (
          id === self
            ? await this.#admit(question, asking.signal)
            : JSON.parse(decodeText(await this.#peers.ask(id, question, patience)))
        ) as T;
        if (isEnough(answer)) break;
      } catch (error) {
        if (!(error instanceof QuorliteError) || !LACKING.has(error.code)) throw error;
        failures.set(id, error);
      }
    }
    if (answer !== null) return answer;
    const reasons = [...Map.groupBy(failures, ([, { message }]) => message)].map(
      ([message, nodes]) =>
        failures.size === nodes.length
          ? message
          : `on ${nodes.map(([id]) => id).join(', ')}, ${message}`,
    );
    const isLost = [...failures.values()].some(({ code }) => code === 'not-kept');
    const [code] = isLost ? ['not-kept' as const] : [...failures.values()].map((one) => one.code);
    const what =
      question.kind === 'commits'
        ? `list the history of ${question.name}`
        : `restore ${question.name} to ${momentText(momentOf(question.at))}`;
    throw new QuorliteError(code ?? 'not-kept', `Cannot ${what}: ${reasons.join('; ')}`);
  }

  #admit(question: Question, signal: AbortSignal): Promise<unknown> {
    const admission = this.#admissions[question.kind === 'commits' ? 'listings' : 'restores'];
    return admission.run(signal, () => this.#answer({ ...this.#parts, signal }, question));
  }

  async #answer(parts: Asked, question: Question): Promise<unknown> {
    const { node, operations } = parts;
    const { name } = question;
    const asked = momentOf(question.at);
    if (node.isWitness) throw noData(null);
    await operations.settle([name], STEP_MS);
    operations.checkNotPlanned(name);
    const timeline = await timelineOf(this.#parts, name);
    const moment = { ...asked, clocks: node.clock.clocks };
    if (question.kind === 'commits')
      return this.#commits(parts, timeline, { ...question, until: moment });
    try {
      return await this.#goBack(parts, timeline, { ...question, moment });
    } catch (error) {
      if (!(error instanceof QuorliteError) || error.code !== 'invalid-request') throw error;
      throw new QuorliteError(
        error.code,
        `Cannot restore ${name} to ${momentText(moment)}: ${error.message}`,
      );
    }
  }

  async #goBack(
    parts: Asked,
    timeline: Timeline<OwnHolder>,
    question: Exclude<Question, { kind: 'commits' }> & { readonly moment: Moment },
  ): Promise<DatabaseRecord | Restored | null> {
    const { node, operations, signal } = parts;
    const { name, moment } = question;
    const lastHolder = timeline.lastHolders(name)[0] ?? null;
    const newest = lastHolder?.record ?? null;
    const isInPlace = question.kind === 'restore' && newest?.endedMs === null;
    if (question.kind === 'fork') operations.keepFree(question.to);
    else if (question.at === null && isInPlace)
      throw new QuorliteError(
        'invalid-request',
        'it exists, so give the time or the log index as "at"',
      );
    const { record, last, within } = this.#find(timeline, name, moment);
    await checkNotLost(parts.table, record.id, moment);
    const isOther = isOtherDatabase(record, lastHolder);
    const ofSource =
      isOther && question.kind === 'restore' ? checkOtherSource(name, this.#hasTenant) : [];
    const model = question.kind === 'fork' ? last : (newest ?? last);
    node.checkMayFound(model.settings.protocol === 'chain');
    const isForced = question.kind === 'restore' && question.isForced === true;
    if (question.kind === 'restore' && !isInPlace && !isForced) keepDropped(model);
    const rebuilt = await withSource(parts, record, async (source) => {
      this.#checkExists(record, moment, source.end !== null);
      // Now, so that a refusal comes before the work. `check` renews the reservation.
      if (isInPlace) await this.#reserveUndo(newest, isForced, 0);
      return rebuildIn(this.#parts, source, within);
    });
    using pages = rebuilt.pages;
    checkFilled(record.settings, pages);
    const { point } = rebuilt;
    const to = question.kind === 'fork' ? question.to : name;
    const revived = question.kind === 'restore' && !isInPlace ? (newest ?? undefined) : undefined;
    let warnings: readonly string[] = [];
    const check = async (old: DatabaseRecord | null): Promise<void> => {
      signal.throwIfAborted();
      if (!isInPlace) operations.keepFree(to);
      else if (old?.lineage !== newest.lineage) throw moved();
      else warnings = warningsOf(name, await this.#reserveUndo(old, isForced, pages.pageCount));
      if (revived !== undefined && !this.#isLast(revived)) throw moved();
    };
    const copied = settingsOfFork(model);
    // Only a database that comes back takes its sinks and its volume along.
    const own = isInPlace ? {} : revived === undefined ? copied : settingsAnew(revived);
    const isCopy = question.kind === 'fork' || isOther || record.settings.volume === undefined;
    const settings = isCopy ? { ...own, ...protectionOf(record) } : own;
    const lastIndex =
      revived === undefined
        ? 0
        : Math.max(revived.jumps.at(-1)?.[1] ?? revived.begins, point.index);
    const past = { group: record.id, clockMs: point.clockMs, isUndo: question.at === null };
    using room = operations.rooms.open(question.kind === 'fork' ? { past } : { isRestore: true });
    const publication = {
      name: to,
      pages,
      point,
      settings: isOther ? { ...settings, signedTokens: false } : settings,
      check,
      lastIndex,
      operation: { revived, room, caller: callerOf(signal) },
    };
    const { index, made } = await publish(this.#parts, publication);
    if (question.kind === 'fork') return made;
    const undo = isInPlace && warnings.length === 0 ? index - 1 : null;
    // An empty database has no commit.
    const clockMs = point.clockMs || Math.min(moment.clockMs, node.clock.calendar());
    const restored = { index: point.index, time: timeText(clockMs), undo };
    warnings = [...ofSource, ...warnings];
    return warnings.length === 0 ? restored : { ...restored, warnings };
  }

  /** @throws {QuorliteError} unless the undo is reserved, or the restore is forced */
  async #reserveUndo(
    record: DatabaseRecord,
    isForced: boolean,
    copyPages: number,
  ): Promise<Reservation> {
    if (!isForced) keepMetadata(record, 'restore');
    const found = await this.#parts.undos.reserve(record, 'undo', copyPages * PAGE_BYTES);
    if (found.kind === 'reserved') return found;
    const reason = 'reason' in found ? found.reason : 'it keeps no history';
    if (isForced) return { kind: 'refused', reason };
    const text = `no node could keep the present content for an undo (${reason})`;
    if (found.kind === 'off' && record.settings.historyMs > 0)
      throw new QuorliteError('not-kept', 'no node keeps history');
    if (found.kind === 'failed') throw new QuorliteError('moved', `${text}: try again`);
    const remedy = 'Make room, fork it instead, or restore with the option "force"';
    throw new QuorliteError('invalid-request', `${text}. ${remedy}`);
  }

  /** Returns the group that has a moment, the last group of its database, and the moment in it. */
  #find(
    timeline: Timeline<OwnHolder>,
    name: string,
    moment: Moment,
  ): { record: DatabaseRecord; last: DatabaseRecord; within: Moment } {
    const resolved = timeline.resolve(name, moment);
    if (resolved === null) {
      const newest = this.#newest(timeline, name);
      this.#checkWindow(newest, moment);
      const { namedMs } = timeline.lineageOf(newest)[0] as OwnHolder;
      const begin = namedMs === null ? '' : `. The history begins at ${timeText(namedMs)}`;
      throw new QuorliteError('not-kept', `no database had that name then${begin}`);
    }
    const { holder } = resolved;
    const last = this.#checkWindow(timeline.lineageOf(holder).at(-1) as OwnHolder, moment);
    return {
      record: must(holder.record, () => `${name} has no record`),
      last,
      within: resolved.moment,
    };
  }

  /** @throws {QuorliteError} `unknown-database` unless a database has the name, or ended with it */
  #newest(timeline: Timeline<OwnHolder>, name: string): OwnHolder {
    const [newest] = timeline.lastHolders(name);
    if (newest === undefined) throw unknownDatabase(name, this.#parts.agent.named);
    return newest;
  }

  /** Whether a dropped group is not erased, and has no successor that has ended too. */
  #isLast({ id, lineage }: DatabaseRecord): boolean {
    const { retired } = this.#parts.agent.catalog;
    return (
      retired.has(id) &&
      ![...retired.values()].some((one) => one.lineage === lineage && one.id > id)
    );
  }

  /** Returns the record of the last group of a database. @throws {QuorliteError} `not-kept` */
  #checkWindow({ name, record, endedMs }: OwnHolder, { clockMs }: Moment): DatabaseRecord {
    const { clock } = this.#parts.node;
    const historyMs = record?.settings.historyMs;
    const refusal = (text: string): QuorliteError =>
      new QuorliteError('not-kept', text, { reason: 'expired' });
    if (historyMs === 0) {
      const remedy = `Switch it on with: ${sh`quorlite database set ${name} --history 24h`}`;
      throw refusal(endedMs === null ? `it keeps no history. ${remedy}` : 'it kept no history');
    }
    if (record === null || (endedMs !== null && clock.isOlder(endedMs, record.settings.historyMs)))
      throw refusal(
        `the database of that time ended at ${timeText(endedMs ?? 0)}, which is before its window`,
      );
    const oldestMs = clock.horizonMs(record.settings.historyMs);
    // Whole seconds, so that all nodes are likely to give the same reason.
    if (clockMs < oldestMs)
      throw refusal(`its window begins at ${timeText(Math.ceil(oldestMs / 1000) * 1000)}`);
    return record;
  }

  /** @throws {QuorliteError} if `moment` is in the future, or its log index was never used */
  #checkExists({ id, endedMs, jumps }: DatabaseRecord, moment: Moment, isCurrent: boolean): void {
    const { node, clock } = this.#parts;
    const { index, clockMs } = moment;
    const machine = endedMs === null && isCurrent ? node.machines.get(id) : undefined;
    const now = { index: machine?.applied ?? Infinity, clockMs: clock.calendar() };
    if (clockMs === Infinity ? index > now.index : clockMs > now.clockMs + AHEAD_MS)
      throw new QuorliteError(
        'invalid-request',
        `that is in the future. It is now ${momentText(now)}`,
      );
    const [from] = jumps.find((jump) => jump[0] < index && index < jump[1] - 1) ?? [];
    if (from !== undefined)
      throw new QuorliteError(
        'not-kept',
        `the entries after ${from} were lost when the cluster was recovered`,
      );
  }

  async #commits(
    parts: Asked,
    timeline: Timeline<OwnHolder>,
    { name, limit, isSchemaOnly, until }: CommitsRequest & { name: string; until: Moment },
  ): Promise<Commits> {
    const newest = this.#newest(timeline, name);
    const { historyMs } = this.#checkWindow(newest, LATEST).settings;
    const isOld = (stampMs: number): boolean => this.#parts.node.clock.isOlder(stampMs, historyMs);
    const commits: Commit[] = [];
    let isAll = true;
    for (const [at, holder] of [...timeline.lineageOf(newest).entries()].toReversed()) {
      const { record, endedMs, begins, namedMs } = holder;
      if (record === null || commits.length >= limit || (endedMs !== null && isOld(endedMs))) break;
      const began = { index: begins, clockMs: at === 0 ? 0 : (namedMs ?? 0) };
      if (placeOf(began, until) === 'after') continue;
      const selection = { until, limit: limit - commits.length, isSchemaOnly };
      const { commits: own, since } = await withSource(parts, record, (source) =>
        commitsOf(source, selection, () => makePages(this.#parts, 0)),
      );
      commits.push(...own);
      const lastNeeded = commits.length >= limit ? (own.at(-1)?.index ?? 0) : begins;
      isAll &&= since !== null && (since.index <= lastNeeded || isOld(since.clockMs));
      if (at === 0) continue;
      const nothing = { bytes: 0, usedBytes: 0, schema: [], isReplacement: true } as const;
      commits.push({ index: began.index, time: timeText(began.clockMs), ...nothing });
    }
    return { commits: commits.filter(({ time }) => !isOld(Date.parse(time))), isAll };
  }
}

function callerOf(signal: AbortSignal): Caller {
  return {
    onDisconnect: (left) => (signal.aborted ? left() : signal.addEventListener('abort', left)),
  };
}

function momentOf(at: string | null): Moment {
  return at === null ? LATEST : parseMoment(at);
}

/** Returns the settings of a database without those that only the original may have. */
function settingsOfFork(model: DatabaseRecord): ReturnType<typeof settingsAnew> {
  const {
    sinks: _sinks,
    volume: _volume,
    volumeLoad: _load,
    localUsers: _local,
    attached: _attached,
    volumeMaxBytes: _limit,
    volumeDurability: _durability,
    ...copied
  } = settingsAnew(model);
  return copied;
}
