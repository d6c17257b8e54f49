import { hasCode, messageOf } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { withTimeout } from '../../../base/system/waiting.ts';
import { keyText, type KubeKind, type KubeObjects } from './objects.ts';
import { failedWith, isKubernetesError, KubernetesError, type WatchOptions } from './port.ts';
import {
  type ApiRequest,
  type ApiResponse,
  type ApiTransport,
  KUBE_RESOURCES,
  WATCH_MS,
} from './requests.ts';
import {
  type ApiJson,
  errorOfStatus,
  kubeObjectOf,
  readApiJson,
  resourceVersionOf,
} from './responses.ts';

/** The objects of one moment. */
export interface ObjectList<T> {
  readonly objects: T[];
  readonly resourceVersion: string;
}

/** An admission webhook may take 10 s by default. */
const REQUEST_MS = 15_000;

/** A page is parsed in one turn of the event loop, and 100 pods take a few milliseconds. */
const PAGE_OBJECTS = 100;

/** A server that is too busy gets a request this often, after the pause that it has asked for. */
const BUSY = { attempts: 3, pauseMs: 1000, pauseMsMax: 5000 };

/** Makes requests with time limits, until a scope stops. Each fails with a `KubernetesError`. */
export class ApiCalls {
  readonly #transport: ApiTransport;
  readonly #scope: Scope;

  constructor(transport: ApiTransport, scope: Scope) {
    this.#transport = transport;
    this.#scope = scope;
  }

  /** Gives a successful response to `read`. */
  async call<T>(request: ApiRequest, read: (response: ApiResponse) => Promise<T>): Promise<T> {
    const scope = this.#scope.child();
    const { clock, signal } = scope;
    const limit = { clock, signal, timeoutMs: REQUEST_MS };
    try {
      const response = await withTimeout(limit, () => this.#send(request, scope));
      const timeoutMs = request.verb === 'watch' ? WATCH_MS + REQUEST_MS : REQUEST_MS;
      return await withTimeout({ ...limit, timeoutMs }, () => read(response));
    } catch (error) {
      const isTimeout = hasCode(error, 'timeout');
      // A server that has lost etcd still answers pings.
      if (isTimeout) this.#transport.reconnect();
      if (!isKubernetesError(error) && !isTimeout && !scope.isStopped) throw error;
      const failure = isKubernetesError(error) ? error.failure : 'unavailable';
      throw new KubernetesError(failure, `Cannot ${attemptOf(request)}: ${messageOf(error)}`);
    } finally {
      scope.stop();
    }
  }

  /** Reads all pages of a list. */
  async list<K extends KubeKind>(
    kind: K,
    { keeps = () => true, ...selector }: Omit<WatchOptions<KubeObjects[K]>, 'onChange'>,
  ): Promise<ObjectList<KubeObjects[K]>> {
    const objects: KubeObjects[K][] = [];
    let continueToken = '';
    for (;;) {
      const page = await this.#page({
        verb: 'list',
        kind,
        selector,
        limit: PAGE_OBJECTS,
        continueToken,
      });
      const items = (page.items ?? []).map((item) => kubeObjectOf(kind, item));
      objects.push(...items.filter((object) => keeps(object)));
      continueToken = page.metadata?.continue ?? '';
      if (continueToken === '') return { objects, resourceVersion: resourceVersionOf(page) };
    }
  }

  /** Asks for fewer objects if they are huge, so that they cannot hide all others. */
  async #page(request: Extract<ApiRequest, { verb: 'list' }>): Promise<ApiJson> {
    try {
      return await this.call(request, readApiJson);
    } catch (error) {
      if (!failedWith('too-large')(error) || request.limit === 1) throw error;
      return await this.#page({ ...request, limit: Math.ceil(request.limit / 10) });
    }
  }

  async #send(request: ApiRequest, scope: Scope): Promise<ApiResponse> {
    for (let attempt = 1; ; attempt++) {
      scope.signal.throwIfAborted();
      const response = await this.#transport.send(request, scope.signal);
      const { status, retryAfterMs } = response;
      if (status < 300) return response;
      if (status === 503 || status === 504) this.#transport.reconnect();
      if (status !== 429) throw errorOfStatus(await readApiJson(response));
      if (attempt === BUSY.attempts)
        throw new KubernetesError('unavailable', 'the API server has too many requests');
      await scope.sleep(Math.min(Math.max(retryAfterMs, BUSY.pauseMs), BUSY.pauseMsMax));
    }
  }
}

function attemptOf(request: ApiRequest): string {
  const { verb, kind } = request;
  if ('selector' in request) return `${verb} the ${KUBE_RESOURCES[kind].plural}`;
  const action = verb === 'patchStatus' ? 'patch the status of' : verb;
  return `${action} the ${kind} ${keyText(request.key)}`;
}
