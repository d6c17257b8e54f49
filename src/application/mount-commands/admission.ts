/**
 * Decides when a command of `volume mount` may take its volumes, and start.
 *
 * - A command that may not start does not ask for the volumes, so it delays no other machine.
 * - Only the check within the tenure counts: a version may be stored until that tenure begins.
 * - A majority has the command's version before the command starts.
 * - A restarted command lets a standby go first, which may be waiting for its turn.
 */

import { isOlder, versionRefusal } from '../../base/pure/app-versions.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { sh } from '../../base/pure/sh.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { abortable } from '../../base/system/abortable.ts';
import { isOperational, isTransient } from '../../base/system/failures.ts';
import { sleep, withTimeout } from '../../base/system/waiting.ts';
import { holdingOfSubject } from '../../cluster/catalog/holdings.ts';
import { storeAppVersion } from '../../cluster/catalog/volume-versions.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { awaitSettingsFormat } from '../../volume/service/manage/settings-format.ts';
import { appVersionOf } from '../../volume/service/tenures/app-version.ts';
import { awaitOtherClaims } from '../../volume/service/tenures/others-first.ts';
import type { Volumes } from '../../volume/service/volumes.ts';

/** Volumes that this node holds for a command. */
export interface TakenVolumes {
  readonly tenure: number;
  /** Settles when the command no longer has them. */
  readonly closed: Promise<unknown>;
  readonly release: () => Promise<void>;
}

/** What a look at a command has found. `obstacle` says why it may not start. */
export interface Eligibility {
  readonly version: string | null;
  readonly obstacle: string | null;
}

/** A command that wants to start. */
export interface AdmissionRequest<T extends TakenVolumes = TakenVolumes> {
  readonly volumes: readonly string[];
  readonly wait: boolean;
  readonly force: boolean;
  readonly signal: AbortSignal;
  /** Resolves with its version, if it has one. Rejects with the reason if it could not start. */
  readonly inspect: () => Promise<string | null>;
  /** Gets the volumes. An abort of `signal` withdraws that request. */
  readonly take: (signal: AbortSignal) => Promise<T>;
  readonly onLook: (eligibility: Eligibility) => void;
  readonly onWait: (reason: string) => void;
}

type RequestFilter = (request: AdmissionRequest) => boolean;

/** The pause between looks at a waiting command. */
const LOOK_MS = 500;

/** How long others may go first. A drained node waits 2 s, and a unit takes 3 s to restart. */
const TURN_MS = 5000;

const OTHERS_FIRST = 'a command has just ended here, so other machines go first';

/** The version guard and the turns of one node. */
export class Admission {
  readonly #parts: Parts;
  readonly #service: Volumes;
  /** The commands that run here with a version. */
  readonly #versions = new Map<TakenVolumes, string>();
  /** The requests that must let other nodes go first, for each move that is under way. */
  readonly #yields = new Set<RequestFilter>();

  constructor(parts: Parts, service: Volumes) {
    this.#parts = parts;
    this.#service = service;
  }

  /**
   * Resolves with the volumes when the command may start on them.
   *
   * @throws {QuorliteError} `configuration` if it may not, and does not wait; any error of `take`
   */
  async admit<T extends TakenVolumes>(request: AdmissionRequest<T>): Promise<T> {
    const { clock } = this.#parts;
    for (;;) {
      await this.#awaitEligibility(request);
      const taken = await this.#takeWhileEligible(request);
      if (taken === null) continue;
      let isAdmitted = false;
      try {
        isAdmitted = await abortable(() => this.#confirm(request, taken), request.signal);
        if (isAdmitted) return taken;
      } catch (error) {
        if (!request.wait || request.signal.aborted || !isTransient(error)) throw error;
        request.onWait(messageOf(error));
      } finally {
        if (!isAdmitted) await taken.release();
      }
      await sleep(clock, LOOK_MS, request.signal);
    }
  }

  /** Admits no command on `volumes` until they are `freed`, and others have had their turn. */
  async letOthersGoFirst(volumes: readonly string[], freed: Promise<unknown>): Promise<void> {
    const { node } = this.#parts;
    using _yielding = this.#yield(volumes, () => true);
    await freed;
    if (node.members.some(({ id, role }) => id !== node.id && role !== 'witness'))
      await this.#offer(volumes);
  }

  /** Keeps a restarted command from the volumes that its end has freed, if a standby is ready. */
  async letStandbysGoFirst(volumes: readonly string[]): Promise<void> {
    const { attachments, reports } = this.#service;
    const free = volumes.filter((volume) => !attachments.has(volume));
    if (free.length === 0) return;
    const isBack = (): boolean => free.some((volume) => attachments.has(volume));
    using _yielding = this.#yield(free, ({ wait, force }) => wait && !force && !isBack());
    const awaited = await reports.awaitedElsewhere();
    await this.#offer(free.filter((volume) => awaited.has(volume)));
  }

  #yield(volumes: readonly string[], isAffected: RequestFilter): Disposable {
    const mustWait: RequestFilter = (request) =>
      isAffected(request) && request.volumes.some((volume) => volumes.includes(volume));
    this.#yields.add(mustWait);
    return { [Symbol.dispose]: () => this.#yields.delete(mustWait) };
  }

  #offer(volumes: readonly string[]): Promise<void> {
    const { node, scope } = this.#parts;
    const patienceMs = extendedMs(TURN_MS, node);
    return awaitOtherClaims(this.#parts, { volumes, patienceMs, signal: scope.signal });
  }

  async #awaitEligibility(request: AdmissionRequest): Promise<void> {
    const { agent, clock } = this.#parts;
    const { wait, force, signal } = request;
    // An outdated catalog must neither refuse a command, nor let an old one displace the holder.
    if (force || (!wait && (await this.#reasonToWait(request)) !== null))
      await agent.tryCatchUp(STEP_MS);
    for (;;) {
      const reason = await this.#reasonToWait(request);
      signal.throwIfAborted();
      if (reason === null) return;
      if (!wait && reason !== OTHERS_FIRST) throw new QuorliteError('configuration', reason);
      request.onWait(reason);
      await sleep(clock, LOOK_MS, signal);
    }
  }

  /** Returns null if the request had to be withdrawn. */
  async #takeWhileEligible<T extends TakenVolumes>(
    request: AdmissionRequest<T>,
  ): Promise<T | null> {
    using looking = this.#parts.scope.child();
    const withdrawal = new AbortController();
    const look = async (): Promise<void> => {
      if ((await this.#reasonToWait(request)) !== null) withdrawal.abort();
      else lookLater();
    };
    const lookLater = (): void => void looking.after(LOOK_MS, () => looking.spawn(look()));
    lookLater();
    try {
      return await request.take(AbortSignal.any([request.signal, withdrawal.signal]));
    } catch (error) {
      if (withdrawal.signal.aborted) return null;
      throw error;
    }
  }

  /** The catalog of this node has all that was stored before the tenure of `taken`. */
  async #confirm(request: AdmissionRequest, taken: TakenVolumes): Promise<boolean> {
    const { agent, table } = this.#parts;
    const seen = new Map(
      request.volumes.map((volume) => [volume, appVersionOf(this.#parts, volume)]),
    );
    const { version, obstacle } = await this.#look(request);
    if (obstacle !== null || this.#isYielding(request)) return false;
    if (version === null) return true;
    const { rows } = await table.change(storeAppVersion(taken.tenure, seen, version), STEP_MS);
    await agent.catchUp(STEP_MS);
    if (rows.length === 0) return false;
    this.#versions.set(taken, version);
    void taken.closed.then(() => this.#versions.delete(taken));
    return true;
  }

  async #reasonToWait(request: AdmissionRequest): Promise<string | null> {
    if (this.#isYielding(request)) return OTHERS_FIRST;
    return (await this.#look(request)).obstacle;
  }

  #isYielding(request: AdmissionRequest): boolean {
    return this.#yields.values().some((mustWait) => mustWait(request));
  }

  async #look(request: AdmissionRequest): Promise<Eligibility> {
    const eligibility = await this.#judge(request).catch((error: unknown) => {
      this.#parts.scope.expect(error, isOperational);
      return { version: null, obstacle: messageOf(error) };
    });
    request.onLook(eligibility);
    return eligibility;
  }

  async #judge({ volumes, inspect }: AdmissionRequest): Promise<Eligibility> {
    const { agent, clock, node } = this.#parts;
    const version = await withTimeout({ clock, timeoutMs: extendedMs(STEP_MS, node) }, inspect);
    // An empty catalog gets no format. It has no volumes either, which attaching reports.
    if (agent.catalog.isUpgraded) await awaitSettingsFormat(this.#parts, { appVersion: version });
    const obstacles = volumes.flatMap((volume) => this.#obstacleOn(volume, version) ?? []);
    return { version, obstacle: obstacles[0] ?? null };
  }

  #obstacleOn(volume: string, version: string | null): string | null {
    const required = appVersionOf(this.#parts, volume);
    if (required === null || !isOlder(version, required)) return null;
    if (version === null && this.#runsHere(volume, required)) return null;
    const wayBack = sh`quorlite volume set ${volume} --app-version ${version ?? 'none'}`;
    return versionRefusal({ version, required, starter: 'this command', wayBack });
  }

  /** A worker or a job without a version may join a command that has the required one. */
  #runsHere(volume: string, required: string): boolean {
    const current = holdingOfSubject(this.#parts.agent.catalog, volume).term;
    return this.#versions
      .entries()
      .some(([{ tenure }, version]) => tenure === current && !isOlder(version, required));
  }
}
