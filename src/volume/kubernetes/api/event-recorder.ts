import { createHash } from 'node:crypto';

import { LogLimit } from '../../../base/pure/logger.ts';
import { nullIf } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { Serial } from '../../../base/system/serial.ts';
import { retry } from '../../../base/system/waiting.ts';
import { DRIVER } from '../names.ts';
import type { KubeKind } from './objects.ts';
import {
  type EventNote,
  type EventSubject,
  failedWith,
  isKubernetesError,
  type KubernetesApi,
  type NewObject,
} from './port.ts';
import { KUBE_RESOURCES } from './requests.ts';

/** An equal event is sent again after this long. By default, Kubernetes keeps one for an hour. */
const RENEW_MS = 300_000;

/** An object gets at most so many events in that time, because a message may differ each time. */
const SUBJECT_EVENTS_MAX = 10;

/** How many events are remembered, and how many may wait for the server. */
const EVENTS_MAX = 1024;

/** The limit of the API `events.k8s.io`. */
const MESSAGE_LENGTH_MAX = 1024;

const BACKOFF = { pauseMs: 500, pauseMsMax: 10_000 };

interface Recorded {
  readonly uid: string;
  readonly count: number;
  readonly atMs: number;
}

/** Sends events one after another, also after an outage. Drops those beyond its limits. */
export class EventRecorder {
  readonly #api: KubernetesApi;
  readonly #scope: Scope;
  readonly #nodeName: string;
  readonly #logLimit: LogLimit;
  readonly #sending = new Serial();
  /** By the name of the event, the oldest first. */
  readonly #recorded = new Map<string, Recorded>();
  readonly #unsent = new Set<string>();

  constructor(api: KubernetesApi, scope: Scope, nodeName: string) {
    this.#api = api;
    this.#scope = scope;
    this.#nodeName = nodeName;
    this.#logLimit = new LogLimit(scope.clock, RENEW_MS);
  }

  /** See `KubernetesApi.event`. */
  record(kind: KubeKind, about: EventSubject, { type, reason, message }: EventNote): void {
    const { uid, namespace } = about;
    // The name follows from the content, so a repeated request makes no second event.
    const content = JSON.stringify([this.#nodeName, uid, reason, message]);
    const name = `quorlite.${createHash('sha256').update(content).digest('hex').slice(0, 24)}`;
    if (!this.#isDue(name, uid)) return;
    const { apiVersion } = KUBE_RESOURCES[kind];
    const now = new Date(this.#scope.clock.calendar()).toISOString();
    const event = {
      metadata: { name, namespace: namespace ?? 'default' },
      involvedObject: {
        apiVersion,
        kind,
        name: about.name,
        uid,
        ...(namespace !== undefined && { namespace }),
      },
      type,
      reason,
      message: message.slice(0, MESSAGE_LENGTH_MAX),
      source: { component: DRIVER, host: this.#nodeName },
      count: this.#count(name, uid),
      firstTimestamp: now,
      lastTimestamp: now,
    };
    this.#unsent.add(name);
    this.#scope.spawn(this.#sending.run(() => this.#deliver(event)));
  }

  #isDue(name: string, uid: string): boolean {
    const sinceMs = this.#scope.clock.now() - RENEW_MS;
    const last = this.#recorded.get(name);
    if (last !== undefined && last.atMs > sinceMs) return false;
    if (this.#unsent.has(name) || this.#unsent.size >= EVENTS_MAX) return false;
    const recent = [...this.#recorded.values()].filter(({ atMs }) => atMs > sinceMs);
    if (recent.length >= EVENTS_MAX) return false;
    return recent.filter((one) => one.uid === uid).length < SUBJECT_EVENTS_MAX;
  }

  /** Remembers an event, and returns how often it has been recorded. */
  #count(name: string, uid: string): number {
    const count = (this.#recorded.get(name)?.count ?? 0) + 1;
    this.#recorded.delete(name);
    this.#recorded.set(name, { uid, count, atMs: this.#scope.clock.now() });
    const [oldest = name] = this.#recorded.keys();
    if (this.#recorded.size > EVENTS_MAX) this.#recorded.delete(oldest);
    return count;
  }

  async #deliver(event: NewObject<'Event'>): Promise<void> {
    const { clock, logger, signal } = this.#scope;
    const deadline = clock.now() + RENEW_MS;
    const when = failedWith('unavailable', 'conflict');
    try {
      await retry({ ...BACKOFF, clock, signal, deadline, when }, () => this.#write(event));
    } catch (error) {
      if (!isKubernetesError(error)) throw error;
      if (!signal.aborted && this.#logLimit.allows())
        logger.warn?.('Cannot record an event in Kubernetes', {
          event: event.message,
          reason: error.message,
        });
    } finally {
      this.#unsent.delete(event.metadata.name);
    }
  }

  async #write(event: NewObject<'Event'>): Promise<void> {
    const { metadata, count, lastTimestamp } = event;
    const created = await this.#api.create('Event', event).catch(nullIf(failedWith('exists')));
    if (created === null) await this.#api.patch('Event', metadata, { count, lastTimestamp });
  }
}
