import type { Scope } from '../../src/base/system/scope.ts';
import { sleep } from '../../src/base/system/waiting.ts';
import {
  kubernetesClient,
  type KubernetesClientOptions,
} from '../../src/volume/kubernetes/api/client.ts';
import type { KubeKind } from '../../src/volume/kubernetes/api/objects.ts';
import {
  isKubernetesError,
  type KubernetesApi,
  KubernetesError,
  type KubernetesFailure,
  type NewObject,
  type Patch,
  type Selector,
} from '../../src/volume/kubernetes/api/port.ts';
import {
  type ApiRequest,
  type ApiResponse,
  type ApiTransport,
  WATCH_MS,
} from '../../src/volume/kubernetes/api/requests.ts';
import type { ApiJson } from '../../src/volume/kubernetes/api/responses.ts';
import type { Draw } from '../common/random.ts';
import { atVersion, type FakeApiServer, isSelected, type ObjectChange } from './api-server.ts';

/** What goes wrong on a link. A story may change these at any time. */
export interface ApiFaults {
  /** Nothing gets through, and the client notices that only after seconds. */
  isCut: boolean;
  /** The longest way of a request, and of its answer. Requests overtake each other. */
  delayMsMax: number;
  /** The longest delay of a watch's events. Each watch lags by itself. */
  watchLagMsMax: number;
  lostRequestPercent: number;
  /** Such a request has had its effect. A watch breaks instead of delivering events. */
  lostAnswerPercent: number;
  /** Of patches and deletions. */
  conflictPercent: number;
}

/** A healthy link. */
export const NO_API_FAULTS: Readonly<ApiFaults> = {
  isCut: false,
  delayMsMax: 3,
  watchLagMsMax: 3,
  lostRequestPercent: 0,
  lostAnswerPercent: 0,
  conflictPercent: 0,
};

interface ApiLinkOptions extends KubernetesClientOptions {
  readonly server: FakeApiServer;
  readonly draw: Pick<Draw, 'between' | 'percent'>;
}

/** How long the real transport takes to notice a cut. */
const SILENCE_MS = 3000;

/** How often a watch looks for writes. It runs only on its node's clock, and so dies with that. */
const LOOK_MS = 50;

/** A server may return fewer objects than were asked for. So even small lists have pages. */
const PAGE_OBJECTS = 4;

const CODES: Partial<Record<KubernetesFailure, number>> = {
  forbidden: 403,
  'not-found': 404,
  exists: 409,
  conflict: 409,
  expired: 410,
  invalid: 422,
};

/** The way from one node's process to a `FakeApiServer`. */
export class ApiLink implements ApiTransport {
  /** The real client. */
  readonly api: KubernetesApi;
  faults: ApiFaults = { ...NO_API_FAULTS };
  /** Sees each request just before its effect, and may refuse it with a `KubernetesError`. */
  onRequest: (request: ApiRequest) => void = () => {};
  readonly #server: FakeApiServer;
  readonly #scope: Scope;
  readonly #draw: ApiLinkOptions['draw'];

  constructor(options: ApiLinkOptions) {
    this.#server = options.server;
    this.#scope = options.scope;
    this.#draw = options.draw;
    this.api = kubernetesClient(this, options);
  }

  async send(request: ApiRequest, signal: AbortSignal): Promise<ApiResponse> {
    await this.#travel(this.faults.delayMsMax, 'lostRequestPercent');
    const response = this.#respond(request, signal);
    await this.#travel(this.faults.delayMsMax, 'lostAnswerPercent');
    return response;
  }

  /** There is only one server. */
  reconnect(): void {}

  /** A request that is on its way arrives even if its caller has given up. */
  async #travel(msMax: number, loss: 'lostRequestPercent' | 'lostAnswerPercent'): Promise<void> {
    await sleep(this.#scope.clock, this.#draw.between(0, msMax));
    await this.#checkConnected();
    if (this.#draw.percent(this.faults[loss]))
      throw new KubernetesError('unavailable', 'the connection was reset');
  }

  async #checkConnected(): Promise<void> {
    if (this.#server.isDown) throw new KubernetesError('unavailable', 'the API server is down');
    if (!this.faults.isCut) return;
    await this.#scope.sleep(SILENCE_MS);
    throw new KubernetesError('unavailable', 'the API server does not answer');
  }

  #respond(request: ApiRequest, signal: AbortSignal): ApiResponse {
    try {
      this.onRequest(request);
      const body =
        request.verb === 'watch' ? this.#watch(request, signal) : bodyOf(this.#execute(request));
      return { status: 200, retryAfterMs: 0, body };
    } catch (error) {
      if (!isKubernetesError(error)) throw error;
      const status = statusOf(error);
      return { status: status.code, retryAfterMs: 0, body: bodyOf(status) };
    }
  }

  #execute(request: Exclude<ApiRequest, { verb: 'watch' }>): object {
    if (request.verb === 'list') return this.#page(request);
    const { kind, key } = request;
    const text = 'body' in request ? JSON.stringify(request.body) : '{}';
    const { status = {}, ...fields } = JSON.parse(text) as Patch<'Pod'>;
    if (request.verb === 'create') return this.#server.create(kind, fields as NewObject<KubeKind>);
    const object = this.#server.get(kind, key);
    if (object === null) throw new KubernetesError('not-found', `${key.name} not found`);
    if (request.verb === 'get') return object;
    if (this.#draw.percent(this.faults.conflictPercent))
      throw new KubernetesError('conflict', 'the object has been modified');
    if (request.verb === 'delete') {
      this.#server.delete(kind, key, request.options);
      return object;
    }
    const patch = request.verb === 'patch' ? fields : { metadata: fields.metadata ?? {}, status };
    return this.#server.patch(kind, key, patch);
  }

  /** The token for the next page is the rest of the list itself. */
  #page({ kind, selector, continueToken }: Extract<ApiRequest, { verb: 'list' }>): object {
    const { version, objects } =
      continueToken === ''
        ? { version: this.#server.version, objects: this.#server.list(kind, selector) }
        : (JSON.parse(continueToken) as { version: number; objects: object[] });
    if (this.#server.changesAfter(version) === null) throw expired();
    const rest = objects.slice(PAGE_OBJECTS);
    const next = rest.length === 0 ? '' : JSON.stringify({ version, objects: rest });
    return {
      metadata: { resourceVersion: String(version), continue: next },
      items: objects.slice(0, PAGE_OBJECTS),
    };
  }

  async *#watch(
    request: Extract<ApiRequest, { verb: 'watch' }>,
    signal: AbortSignal,
  ): AsyncIterable<string> {
    const { clock } = this.#scope;
    const endMs = clock.now() + WATCH_MS;
    let version = Number(request.resourceVersion);
    while (clock.now() < endMs && !signal.aborted) {
      await this.#checkConnected();
      const changes = this.#server.changesAfter(version);
      if (changes === null) {
        yield* bodyOf({ type: 'ERROR', object: statusOf(expired()) });
        return;
      }
      version = this.#server.version;
      const events = changes
        .filter(({ kind }) => kind === request.kind)
        .flatMap((change) => eventsOf(change, request.selector));
      if (events.length === 0) await sleep(clock, LOOK_MS, signal);
      else await this.#travel(this.faults.watchLagMsMax, 'lostAnswerPercent');
      for (const event of events) if (!signal.aborted) yield* bodyOf(event);
    }
    if (!signal.aborted) yield* bodyOf({ type: 'BOOKMARK', object: atVersion({}, version) });
  }
}

/** An object that leaves the selection looks deleted. */
function eventsOf({ before, after, version }: ObjectChange, selector: Selector): object[] {
  const wasSelected = isSelected(before, selector);
  if (isSelected(after, selector))
    return [{ type: wasSelected ? 'MODIFIED' : 'ADDED', object: after }];
  return wasSelected ? [{ type: 'DELETED', object: atVersion(before, version) }] : [];
}

function statusOf({
  failure,
  message,
}: KubernetesError): Required<Pick<ApiJson, 'kind' | 'code' | 'reason' | 'message'>> {
  const reason = failure === 'exists' ? 'AlreadyExists' : '';
  return { kind: 'Status', code: CODES[failure] ?? 500, reason, message };
}

function expired(): KubernetesError {
  return new KubernetesError('expired', 'too old resource version');
}

async function* bodyOf(json: object): AsyncIterable<string> {
  yield await Promise.resolve(`${JSON.stringify(json)}\n`);
}
