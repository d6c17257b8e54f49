/** What quorlite needs of Kubernetes' API. */

import type { Scope } from '../../../base/system/scope.ts';
import type { KubeEvent, KubeKind, KubeObjects, ObjectKey, ObjectMeta } from './objects.ts';

/**
 * Kubernetes' API. Each request has a time limit, and rejects only with a `KubernetesError`.
 * Only a request that a busy server has put off is repeated. Otherwise the caller decides again.
 */
export interface KubernetesApi {
  /** Reads the newest state of an object. Returns null if there is none. */
  get<K extends KubeKind>(kind: K, key: ObjectKey): Promise<KubeObjects[K] | null>;
  /** Reads the newest state of the selected objects, in all namespaces. */
  list<K extends KubeKind>(kind: K, selector: Selector): Promise<KubeObjects[K][]>;
  /** Fails with `exists` if the name is taken. */
  create<K extends KubeKind>(kind: K, object: NewObject<K>): Promise<KubeObjects[K]>;
  /** Fails with `conflict` if the patch has a `uid` or `resourceVersion` that is outdated. */
  patch<K extends KubeKind>(kind: K, key: ObjectKey, patch: Patch<K>): Promise<KubeObjects[K]>;
  /** Like `patch`, for the field `status`. */
  patchStatus<K extends KubeKind>(
    kind: K,
    key: ObjectKey,
    patch: Patch<K>,
  ): Promise<KubeObjects[K]>;
  /** Succeeds also if the object is gone. Fails with `conflict` if a precondition does not hold. */
  delete(kind: KubeKind, key: ObjectKey, options: DeleteOptions): Promise<void>;
  /** Keeps the selected objects of all namespaces in memory, until `scope` stops. */
  watch<K extends KubeKind>(
    kind: K,
    scope: Scope,
    options: WatchOptions<KubeObjects[K]>,
  ): ObjectCache<KubeObjects[K]>;
  /**
   * Records an event in the background. Call it as long as its cause lasts: equal events are sent
   * as one, which is renewed before Kubernetes discards it.
   */
  event(kind: KubeKind, about: EventSubject, note: EventNote): void;
}

/** Selects objects on the server, by equal values. `{}` selects all. */
export interface Selector {
  /** Such as `{ 'spec.nodeName': 'a' }`. */
  readonly fields?: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
}

/** An object without what the server adds. */
export type NewObject<K extends KubeKind> = Omit<KubeObjects[K], 'metadata'> & {
  readonly metadata: Omit<KubeObjects[K]['metadata'], 'uid' | 'resourceVersion'>;
};

/** A merge patch (RFC 7386): null removes a field, and an array replaces the old one. */
export type Patch<K extends KubeKind> = PatchOf<KubeObjects[K]>;

type PatchOf<T> = T extends readonly unknown[]
  ? T
  : { readonly [F in keyof T]?: PatchOf<T[F]> | null };

/** The preconditions of a deletion. The `uid` protects a successor with the same name. */
export interface DeleteOptions {
  readonly uid: string;
  readonly resourceVersion?: string;
  /** How long a pod may take to stop. With 0, the pod is removed without its kubelet. */
  readonly gracePeriodSeconds?: number;
}

/** What a cache keeps, and whom it tells. */
export interface WatchOptions<T> extends Selector {
  /** Selects further, in the client. */
  readonly keeps?: (object: T) => boolean;
  /** Called after objects or `isSynced` have changed, but never during `watch` itself. */
  readonly onChange: () => void;
}

/** Objects as of a recent moment. A cache lags behind other caches, and behind own writes. */
export interface ObjectCache<T> {
  /** False before the first list, and while the watch has failed. The objects then stay. */
  readonly isSynced: boolean;
  /** Why the cache is not synced, for people. Null if nothing has failed. */
  readonly problem: string | null;
  get(key: ObjectKey): T | undefined;
  list(): T[];
}

/** The object that an event is about. */
export type EventSubject = Pick<ObjectMeta, 'name' | 'namespace' | 'uid'>;

/** What an event says. */
export type EventNote = Pick<KubeEvent, 'type' | 'reason' | 'message'>;

/** Why a request has failed. Only after the last two may it have had an effect. */
export type KubernetesFailure =
  | 'not-found'
  | 'exists'
  | 'conflict'
  /** The token is refused, or lacks a right. */
  | 'forbidden'
  | 'invalid'
  /** The server no longer has the version from which a list or a watch was to go on. */
  | 'expired'
  /** The response exceeds the client's limit. */
  | 'too-large'
  | 'unavailable';

/** A failed request to Kubernetes' API. */
export class KubernetesError extends Error {
  override readonly name = 'KubernetesError';
  readonly failure: KubernetesFailure;

  constructor(failure: KubernetesFailure, message: string) {
    super(message);
    this.failure = failure;
  }
}

/** Whether `error` is any failure of a request, for `Scope.tolerate`. */
export function isKubernetesError(error: unknown): error is KubernetesError {
  return error instanceof KubernetesError;
}

/** Returns a test for these failures, for `nullIf` and `Scope.tolerate`. */
export function failedWith(...failures: readonly KubernetesFailure[]): (error: unknown) => boolean {
  return (error) => isKubernetesError(error) && failures.includes(error.failure);
}
