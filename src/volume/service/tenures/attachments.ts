/**
 * Gives this node volumes on request. docs/protect/attached-volumes.md has the promise.
 *
 * - A node claims a volume only if the catalog names no other holder, or with force.
 * - Only the catalog's leader declares a holder lost. A node that cannot reach the holder may be
 *   the one at fault.
 * - The store and the tenure end together, whichever ends first.
 */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { hasCode, messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { RetryPauses } from '../../../base/pure/polling.ts';
import { abortable } from '../../../base/system/abortable.ts';
import { isTransient } from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import { sleep, whenAborted } from '../../../base/system/waiting.ts';
import { holdingOf } from '../../../cluster/catalog/holdings.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import { claimVolume, type VolumeMode } from '../../../cluster/catalog/volume-tenures.ts';
import {
  HeldTenure,
  type HeldTenureParts,
  TENURE_CHECK_MS,
} from '../../../cluster/control/held-tenure.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import type { Tenure } from '../../../cluster/control/tenure.ts';
import type { StoreOptions, VolumeStore } from '../../store/store.ts';
import { checkRestored, whenSwitched } from '../../tables/databases.ts';
import { DatabaseReplaced } from '../../tables/group.ts';
import { readVolumeRow } from '../../tables/metadata-schema.ts';
import { pass, type PassingParts } from './passing.ts';
import {
  checkAttachable,
  checkFormat,
  checkNode,
  hasHangingDisk,
  isLeaving,
  refusal,
  VolumeInUse,
} from './refusals.ts';

/** How to attach a volume. */
export interface AttachOptions extends Partial<Pick<StoreOptions, 'hostNames' | 'onNotice'>> {
  /** Ends the attaching, and leaves no holder. It means nothing once `attach` has resolved. */
  readonly signal: AbortSignal;
  /** Whether to wait while the volume is in use, or the cluster or this node is not ready. */
  readonly wait?: boolean;
  /** Whether to take the volume from a holder on another node, even if that lives. */
  readonly force?: boolean;
  /** How long the attachment lasts while this node has no majority. Null takes the default. */
  readonly cutOffMs?: number | null;
  /** Whether the volume may be unfinished, because the caller moves its files in. */
  readonly isCreating?: boolean;
  /** Gets each new reason for waiting. */
  readonly onWait?: (reason: string) => void;
}

/** A volume that this node holds. All its databases refuse the writes of earlier holders. */
export interface Attachment extends AsyncDisposable {
  /** It is not started yet. Any end of it frees the volume. */
  readonly store: VolumeStore;
  readonly tenure: number;
  /** The stored patterns of the paths that stay on each machine. */
  readonly excluded: readonly string[];
  /** Aborted, with the reason, when this node no longer holds the volume. */
  readonly over: AbortSignal;
  /** Closes the store without draining it, and lets other nodes attach. Never rejects. */
  release(): Promise<void>;
}

type AttachmentParts = HeldTenureParts &
  PassingParts & {
    readonly openStore: (options: Omit<StoreOptions, 'collector' | 'survey'>) => VolumeStore;
  };

type AttachRequest = Required<AttachOptions> & { readonly volume: string };

interface VolumeClaim {
  readonly held: HeldTenure;
  /** Stopping it gives the volume up. */
  readonly scope: Scope;
  /** Resolves when this node has given the volume up. Never rejects. */
  readonly released: Promise<void>;
}

/** A waiting node with a slow or full disk, or a drained one, lets the others go first. */
const RELUCTANT_MS = 2000;

/** The pauses of a waiting caller after failures in a row. */
const PAUSES = { pauseMs: 25, pauseMsMax: 1000 };

/** The attached volumes of one node. */
export class Attachments {
  readonly #parts: AttachmentParts;
  readonly #claims = new Map<string, VolumeClaim>();
  /** One timer serves all claims, so that an idle volume costs none. */
  readonly #nextCheck: Alarm;

  constructor(parts: AttachmentParts) {
    this.#parts = parts;
    this.#nextCheck = parts.scope.alarm(() => this.#checkClaims());
  }

  /** `attempt` continues "Cannot ". @throws {QuorliteError} unless this node can hold volumes */
  async checkFit(attempt: string): Promise<void> {
    checkNode(this.#parts, attempt);
    await checkFormat(this.#parts, attempt);
    checkRestored(this.#parts);
  }

  /** See `pass`. */
  pass(volume: string, mode: VolumeMode): Promise<void> {
    return pass(this.#parts, volume, mode);
  }

  /**
   * Makes this node the holder of a volume. A second caller on this node is refused too, or waits.
   *
   * @throws {VolumeInUse} while another holder lives
   * @throws {QuorliteError} `unknown-database`; `invalid-request`; any transient one without `wait`
   */
  async attach(volume: string, options: AttachOptions): Promise<Attachment> {
    const { clock, scope } = this.#parts;
    const signal = AbortSignal.any([options.signal, scope.signal]);
    const pauses = new RetryPauses(PAUSES);
    let request = requestOf(volume, { ...options, signal });
    for (;;) {
      try {
        const attachment = await this.#attempt(request);
        if (attachment !== null) return attachment;
        pauses.reset();
      } catch (error) {
        signal.throwIfAborted();
        // Two callers with force must not take the volume from each other again and again.
        if (hasCode(error, 'forbidden')) request = { ...request, force: false };
        else if (request.wait && isTransient(error)) request.onWait(messageOf(error));
        else if (!(error instanceof DatabaseReplaced)) throw error;
        await sleep(clock, pauses.next(), signal);
      }
    }
  }

  /** Returns null to be called again. */
  async #attempt(request: AttachRequest): Promise<Attachment | null> {
    const { volume, signal } = request;
    const seen = await abortable(() => this.#termToFollow(request), signal);
    signal.throwIfAborted();
    if (seen === null || this.#claims.has(volume)) return null;
    const claim = this.#addClaim(request);
    let attachment: Attachment | null = null;
    try {
      attachment = await abortable(() => this.#open(claim, seen, request), signal);
      return attachment;
    } finally {
      if (attachment === null) claim.scope.stop();
    }
  }

  /** Returns the tenure after which this node may claim the volume, or null after a wait. */
  async #termToFollow(request: AttachRequest): Promise<number | null> {
    const { agent, clock, node } = this.#parts;
    const { volume, force, wait, signal } = request;
    await this.checkFit(`attach the volume ${volume}`);
    await this.#checkVolume(request);
    const own = this.#claims.get(volume);
    if (own !== undefined) {
      if (!own.scope.isStopped) refuseUnlessWaiting(request, node.id);
      await own.released;
      return null;
    }
    const { term: tenure, node: holder } = holdingOf(agent.catalog, volume);
    if (holder !== null && holder !== node.id && !force) {
      await this.#awaitVacancy(request, holder);
      return null;
    }
    if (wait && !force && this.#isReluctant) await sleep(clock, RELUCTANT_MS, signal);
    return tenure;
  }

  /** A caller that does not wait still gives the leader the time to judge a silent holder. */
  async #awaitVacancy(request: AttachRequest, holder: NodeId): Promise<void> {
    const { agent, watch } = this.#parts;
    const { volume, wait, signal } = request;
    const hasLeft = (catalog: Catalog): boolean =>
      catalog.volumeTenures.get(volume)?.node !== holder;
    const isDoubtful = !wait && !(await watch.claimsOf(holder)).includes(volume);
    if (isDoubtful && (await agent.until(hasLeft, 2 * watch.silenceMs, signal))) return;
    refuseUnlessWaiting(request, holder);
    await agent.until(hasLeft, signal);
  }

  async #checkVolume({ volume, isCreating }: AttachRequest): Promise<void> {
    await whenSwitched(this.#parts, volume);
    checkAttachable(this.#parts, volume, isCreating);
  }

  #addClaim({ volume, cutOffMs }: AttachRequest): VolumeClaim {
    const held = new HeldTenure(this.#parts, {
      subject: volume,
      cutOffMs,
      isDiskHanging: () => hasHangingDisk(this.#parts),
      onHangingDisk: 'cut off',
      resignation: 'confirmed',
    });
    const scope = this.#parts.scope.child();
    const released = whenAborted(scope.signal).then(() => held.resign());
    const claim = { held, scope, released };
    this.#claims.set(volume, claim);
    void released.then(() => this.#claims.delete(volume));
    this.#nextCheck.set(TENURE_CHECK_MS);
    return claim;
  }

  async #open(
    claim: VolumeClaim,
    seen: number,
    request: AttachRequest,
  ): Promise<Attachment | null> {
    const change = claimVolume(request.volume, this.#parts.node.id, seen);
    const tenure = await abortable(() => claim.held.claim(change), claim.scope.signal);
    if (tenure === null) return null;
    const store = await this.#openStore(claim, tenure, request);
    const release = (): Promise<void> => {
      store.close();
      return claim.released;
    };
    const { settings } = this.#parts.operations.get(metadataDatabaseOf(request.volume)).record;
    const excluded = settings.attached?.exclude ?? [];
    return {
      store,
      tenure: tenure.number,
      excluded,
      over: store.ended,
      release,
      [Symbol.asyncDispose]: release,
    };
  }

  async #openStore(
    { scope }: VolumeClaim,
    tenure: Tenure,
    request: AttachRequest,
  ): Promise<VolumeStore> {
    const { agent, openStore } = this.#parts;
    const { volume: name, hostNames, onNotice } = request;
    // A restore or a drop may have come before the tenure.
    await agent.catchUp(STEP_MS);
    await this.#checkVolume(request);
    scope.signal.throwIfAborted();
    const store = openStore({ name, tenure, hostNames, onNotice });
    scope.onStop(() => store.close(scope.signal.reason));
    store.ended.addEventListener('abort', () => scope.stop(store.ended.reason));
    // The first read waits for the headers of all databases, and refuses a newer format.
    const row = await abortable(
      () => readVolumeRow((sql) => store.metadata.select(sql)),
      store.ended,
    );
    // After a restore of the cluster, the settings may be newer than the files.
    if (!request.isCreating && typeof row?.id !== 'string')
      throw refusal(
        `attach the volume ${name}`,
        'it lacks its first files. Drop it, and create it again',
      );
    return store;
  }

  get #isReluctant(): boolean {
    const { agent, node } = this.#parts;
    const { disks, space } = node.opened;
    const isFull = space.freeBytes + node.history.reclaimableBytes < FREE_BYTES.history;
    return disks.problem !== null || isFull || agent.catalog.drains.has(node.incarnation);
  }

  #checkClaims(): void {
    for (const { held, scope } of this.#claims.values()) {
      if (scope.isStopped) continue;
      const loss = held.check();
      if (loss !== null) scope.stop(loss);
      else if (isLeaving(this.#parts))
        scope.stop(new QuorliteError('not-member', 'its node is leaving the cluster'));
      else held.tenure?.lead();
    }
    if (this.#claims.size > 0) this.#nextCheck.set(TENURE_CHECK_MS);
  }
}

function requestOf(volume: string, options: AttachOptions): AttachRequest {
  const { signal, wait = false, force = false, isCreating = false } = options;
  const { cutOffMs = null, hostNames = null, onNotice = () => {} } = options;
  let told = '';
  const onWait = (reason: string): void => {
    if (reason !== told) options.onWait?.(reason);
    told = reason;
  };
  return { volume, signal, wait, force, isCreating, cutOffMs, hostNames, onNotice, onWait };
}

function refuseUnlessWaiting({ volume, wait, onWait }: AttachRequest, holder: NodeId): void {
  const refusal = new VolumeInUse(volume, holder);
  if (!wait) throw refusal;
  onWait(refusal.message);
}
