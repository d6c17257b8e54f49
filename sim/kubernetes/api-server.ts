import { hash } from 'node:crypto';

import type { Clock } from '../../src/base/pure/clock.ts';
import { mergePatch } from '../../src/base/pure/merge-patch.ts';
import {
  keyText,
  type KubeKind,
  type KubeObjects,
  type ObjectKey,
  type ObjectMeta,
  type Pod,
} from '../../src/volume/kubernetes/api/objects.ts';
import {
  type DeleteOptions,
  KubernetesError,
  type NewObject,
  type Patch,
  type Selector,
} from '../../src/volume/kubernetes/api/port.ts';
import { KUBE_RESOURCES } from '../../src/volume/kubernetes/api/requests.ts';

type AnyObject = KubeObjects[KubeKind];

/** One write. `before` is null for a creation, and `after` for a removal. */
export type ObjectChange = {
  [K in KubeKind]: {
    readonly kind: K;
    readonly version: number;
    readonly before: KubeObjects[K] | null;
    readonly after: KubeObjects[K] | null;
  };
}[KubeKind];

const KINDS_WITH_PHASE: readonly KubeKind[] = ['Pod', 'PersistentVolumeClaim', 'PersistentVolume'];

/**
 * The store of an API server, with versions, preconditions, finalizers and graceful deletion. It
 * has no controllers: a story acts as the scheduler, the binder or a kubelet through these methods,
 * which are those of `KubernetesApi` without promises. Nodes reach it through an `ApiLink`.
 */
export class FakeApiServer {
  /** While true, no link gets through. */
  isDown = false;
  readonly #clock: Pick<Clock, 'calendar'>;
  readonly #objects = new Map<string, AnyObject>();
  readonly #listeners = new Set<(change: ObjectChange) => void>();
  #history: ObjectChange[] = [];
  #version = 1;

  constructor(clock: Pick<Clock, 'calendar'>) {
    this.#clock = clock;
  }

  /** The version of the last write. */
  get version(): number {
    return this.#version;
  }

  get<K extends KubeKind>(kind: K, key: ObjectKey): KubeObjects[K] | null {
    return (this.#objects.get(pathOf(kind, key)) ?? null) as KubeObjects[K] | null;
  }

  list<K extends KubeKind>(kind: K, selector: Selector = {}): KubeObjects[K][] {
    return [...this.#objects]
      .filter(([path, object]) => path.startsWith(`${kind}/`) && isSelected(object, selector))
      .map(([, object]) => object as KubeObjects[K]);
  }

  /** Unlike the real server, it keeps a given uid or status. */
  create<K extends KubeKind>(kind: K, object: NewObject<K>): KubeObjects[K] {
    const { metadata } = object as NewObject<KubeKind>;
    if (this.get(kind, metadata) !== null)
      throw new KubernetesError('exists', `${pathOf(kind, metadata)} already exists`);
    const defaults = {
      metadata: { uid: this.#newUid(), creationTimestamp: this.#timeAfter(0) },
      ...(KINDS_WITH_PHASE.includes(kind) && { status: { phase: 'Pending' } }),
    };
    return this.#write(kind, null, mergePatch(defaults, object));
  }

  /** Unlike the real server, it changes the status too. */
  patch<K extends KubeKind>(kind: K, key: ObjectKey, patch: Patch<K>): KubeObjects[K] {
    const before = this.get(kind, key);
    if (before === null) throw new KubernetesError('not-found', `${pathOf(kind, key)} not found`);
    const after = mergePatch(before, patch) as AnyObject;
    checkPreconditions(before.metadata, after.metadata);
    const { finalizers = [], deletionTimestamp } = before.metadata;
    const added = after.metadata.finalizers?.find((one) => !finalizers.includes(one));
    if (deletionTimestamp !== undefined && added !== undefined)
      throw new KubernetesError(
        'invalid',
        `cannot add ${added} to an object that is being deleted`,
      );
    if (JSON.stringify(before) === JSON.stringify(after)) return before;
    return this.#write(kind, before, after);
  }

  /** A pod on a machine stays until it is deleted with no grace period, as its kubelet does. */
  delete(kind: KubeKind, key: ObjectKey, options: Partial<DeleteOptions> = {}): void {
    const before = this.get(kind, key);
    if (before === null) return;
    checkPreconditions(before.metadata, options);
    const seconds = kind === 'Pod' ? graceSecondsOf(before as Pod, options) : 0;
    if (seconds >= (before.metadata.deletionGracePeriodSeconds ?? Infinity)) return;
    const metadata = {
      deletionTimestamp: this.#timeAfter(seconds),
      deletionGracePeriodSeconds: seconds,
    };
    this.#write(kind, before, mergePatch(before, { metadata }));
  }

  /** Calls `listener` within each write. Returns the function that ends that. */
  onChange(listener: (change: ObjectChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the writes after a version, or null if some are forgotten. */
  changesAfter(version: number): ObjectChange[] | null {
    const start = this.#history.length - (this.#version - version);
    return start < 0 ? null : this.#history.slice(start);
  }

  /** Forgets all writes, so that a watch that lags gets "410 Gone". */
  compact(): void {
    this.#history = [];
  }

  #write<K extends KubeKind>(kind: K, before: AnyObject | null, content: unknown): KubeObjects[K] {
    const version = ++this.#version;
    const object = atVersion(content, version) as KubeObjects[K];
    const { finalizers = [], deletionGracePeriodSeconds } = object.metadata;
    const isGone = deletionGracePeriodSeconds === 0 && finalizers.length === 0;
    if (isGone) this.#objects.delete(pathOf(kind, object.metadata));
    else this.#objects.set(pathOf(kind, object.metadata), object);
    const change = { kind, version, before, after: isGone ? null : object } as ObjectChange;
    this.#history.push(change);
    for (const listener of this.#listeners) listener(change);
    return object;
  }

  /** The time keeps the uids of a later server apart. */
  #newUid(): string {
    const hex = hash('md5', `${this.#version} ${this.#clock.calendar()}`);
    return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }

  #timeAfter(seconds: number): string {
    return new Date(this.#clock.calendar() + 1000 * seconds).toISOString().replace(/\.\d+/, '');
  }
}

/** Returns a copy of an object with this `resourceVersion`. */
export function atVersion(object: unknown, version: number): unknown {
  return mergePatch(object, { metadata: { resourceVersion: String(version) } });
}

/** Whether a list or a watch with this selector has the object. */
export function isSelected(
  object: AnyObject | null,
  { fields = {}, labels = {} }: Selector,
): boolean {
  if (object === null) return false;
  const fieldAt = (path: string): unknown =>
    path.split('.').reduce<unknown>((value, name) => Reflect.get(value ?? {}, name), object) ?? '';
  return (
    Object.entries(fields).every(([path, value]) => fieldAt(path) === value) &&
    Object.entries(labels).every(([name, value]) => object.metadata.labels?.[name] === value)
  );
}

function pathOf(kind: KubeKind, key: ObjectKey): string {
  return `${kind}/${KUBE_RESOURCES[kind].isNamespaced ? keyText(key) : key.name}`;
}

function checkPreconditions(stored: ObjectMeta, given: Partial<DeleteOptions>): void {
  for (const field of ['uid', 'resourceVersion'] as const)
    if (given[field] !== undefined && given[field] !== stored[field])
      throw new KubernetesError('conflict', `${keyText(stored)} has another ${field}`);
}

function graceSecondsOf({ metadata, spec, status }: Pod, options: Partial<DeleteOptions>): number {
  if (metadata.deletionTimestamp !== undefined) return options.gracePeriodSeconds ?? Infinity;
  const hasEnded = status?.phase === 'Succeeded' || status?.phase === 'Failed';
  if (spec.nodeName === undefined || hasEnded) return 0;
  return options.gracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? 30;
}
