import { LogLimit } from '../../../base/pure/logger.ts';
import { RetryPauses } from '../../../base/pure/polling.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { ApiCalls } from './calls.ts';
import { keyText, type KubeKind, type KubeObjects, type ObjectKey } from './objects.ts';
import {
  isKubernetesError,
  type KubernetesError,
  type ObjectCache,
  type WatchOptions,
} from './port.ts';
import type { ApiResponse, ApiTransport } from './requests.ts';
import {
  type ApiJson,
  errorOfStatus,
  kubeObjectOf,
  readWatchEvents,
  resourceVersionOf,
} from './responses.ts';

/** A failover may wait for the next attempt, so the pauses stay short. */
const BACKOFF = { pauseMs: 100, pauseMsMax: 3000 };

/** A watch that ends sooner counts as a failure for the pauses. */
const HEALTHY_MS = 5000;

/**
 * After a longer outage, the cache lists again. A resumed watch does not say when it has caught
 * up, and a server that was restored from a backup no longer has our version.
 */
const RESUME_MS = 10_000;

const LOG_MS = 60_000;

type CacheState =
  | { readonly kind: 'starting' | 'synced' }
  | { readonly kind: 'failed'; readonly problem: string; readonly sinceMs: number };

/** Lists objects, and then follows their changes from the version of that list. */
export class WatchCache<K extends KubeKind> implements ObjectCache<KubeObjects[K]> {
  readonly #kind: K;
  readonly #scope: Scope;
  readonly #calls: ApiCalls;
  readonly #options: WatchOptions<KubeObjects[K]>;
  readonly #logLimit: LogLimit;
  #objects = new Map<string, KubeObjects[K]>();
  /** Where the next watch begins. Null if a list must come first. */
  #resourceVersion: string | null = null;
  #state: CacheState = { kind: 'starting' };

  constructor(
    kind: K,
    { scope, transport }: { readonly scope: Scope; readonly transport: ApiTransport },
    options: WatchOptions<KubeObjects[K]>,
  ) {
    this.#kind = kind;
    this.#scope = scope;
    this.#calls = new ApiCalls(transport, scope);
    this.#options = options;
    this.#logLimit = new LogLimit(scope.clock, LOG_MS);
    scope.spawn(this.#run());
  }

  get isSynced(): boolean {
    return this.#state.kind === 'synced' && !this.#scope.isStopped;
  }

  get problem(): string | null {
    return this.#state.kind === 'failed' ? this.#state.problem : null;
  }

  get(key: ObjectKey): KubeObjects[K] | undefined {
    return this.#objects.get(keyText(key));
  }

  list(): KubeObjects[K][] {
    return [...this.#objects.values()];
  }

  async #run(): Promise<void> {
    const { clock } = this.#scope;
    const pauses = new RetryPauses(BACKOFF);
    while (!this.#scope.isStopped) {
      const startMs = clock.now();
      try {
        await this.#watch();
      } catch (error) {
        if (!isKubernetesError(error)) throw error;
        if (!this.#scope.isStopped) this.#onFailure(error);
      }
      if (clock.now() - startMs >= HEALTHY_MS) pauses.reset();
      await this.#scope.sleep(pauses.next());
    }
  }

  async #watch(): Promise<void> {
    const kind = this.#kind;
    const selector = this.#options;
    if (this.#resourceVersion === null) {
      const { objects, resourceVersion } = await this.#calls.list(kind, selector);
      this.#objects = new Map(objects.map((object) => [keyText(object.metadata), object]));
      this.#resourceVersion = resourceVersion;
    }
    const request = {
      verb: 'watch',
      kind,
      selector,
      resourceVersion: this.#resourceVersion,
    } as const;
    await this.#calls.call(request, (response) => this.#follow(response));
  }

  async #follow(response: ApiResponse): Promise<void> {
    this.#become({ kind: 'synced' });
    for await (const events of readWatchEvents(response)) {
      if (this.#scope.isStopped) return;
      const changes = events.map((event) => this.#apply(event));
      if (changes.includes(true)) this.#options.onChange();
    }
  }

  /** Returns whether the cache has changed. */
  #apply({ type, object: json = {} }: ApiJson): boolean {
    if (type === 'ERROR') {
      this.#resourceVersion = null;
      throw errorOfStatus(json);
    }
    this.#resourceVersion = resourceVersionOf(json);
    if (type === 'BOOKMARK') return false;
    const object = kubeObjectOf(this.#kind, json);
    const key = keyText(object.metadata);
    if (type === 'DELETED' || this.#options.keeps?.(object) === false)
      return this.#objects.delete(key);
    this.#objects.set(key, object);
    return true;
  }

  #onFailure({ failure, message }: KubernetesError): void {
    const { clock, logger } = this.#scope;
    const former = this.#state;
    const sinceMs = former.kind === 'failed' ? former.sinceMs : clock.now();
    const mayResume = failure === 'unavailable' && clock.now() - sinceMs < RESUME_MS;
    if (!mayResume) this.#resourceVersion = null;
    // A single failure is routine: servers restart, and discard old versions.
    if (former.kind === 'failed' && this.#logLimit.allows('', failure))
      logger.warn?.("Cannot follow Kubernetes' API; trying again", { reason: message });
    this.#become({ kind: 'failed', problem: message, sinceMs });
  }

  #become(state: CacheState): void {
    const isChange = state.kind !== this.#state.kind;
    this.#state = state;
    if (isChange) this.#options.onChange();
  }
}
