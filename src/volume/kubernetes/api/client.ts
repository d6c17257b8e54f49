import { nullIf } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { ApiCalls } from './calls.ts';
import { EventRecorder } from './event-recorder.ts';
import type { KubeKind, KubeObjects } from './objects.ts';
import { failedWith, type KubernetesApi, type NewObject } from './port.ts';
import type { ApiRequest, ApiTransport } from './requests.ts';
import { kubeObjectOf, readApiJson } from './responses.ts';
import { WatchCache } from './watch-cache.ts';

/** Who uses a client. */
export interface KubernetesClientOptions {
  /** After it has stopped, all requests fail. */
  readonly scope: Scope;
  /** The machine that events name as their source. */
  readonly nodeName: string;
}

/** Returns a client that sends its requests over `transport`. */
export function kubernetesClient(
  transport: ApiTransport,
  { scope, nodeName }: KubernetesClientOptions,
): KubernetesApi {
  const calls = new ApiCalls(transport, scope);
  const nullIfAbsent = nullIf(failedWith('not-found'));
  const ask = <K extends KubeKind>(request: ApiRequest & { kind: K }): Promise<KubeObjects[K]> =>
    calls.call(request, async (response) =>
      kubeObjectOf<K>(request.kind, await readApiJson(response)),
    );
  const api: KubernetesApi = {
    get: (kind, key) => ask({ verb: 'get', kind, key }).catch(nullIfAbsent),
    list: async (kind, selector) => (await calls.list(kind, selector)).objects,
    create: (kind, body) =>
      ask({ verb: 'create', kind, key: (body as NewObject<KubeKind>).metadata, body }),
    patch: (kind, key, body) => ask({ verb: 'patch', kind, key, body }),
    patchStatus: (kind, key, body) => ask({ verb: 'patchStatus', kind, key, body }),
    delete: async (kind, key, options) => {
      await calls.call({ verb: 'delete', kind, key, options }, readApiJson).catch(nullIfAbsent);
    },
    watch: (kind, lifetime, options) =>
      new WatchCache(kind, { scope: lifetime, transport }, options),
    event: (kind, about, note) => events.record(kind, about, note),
  };
  const events = new EventRecorder(api, scope, nodeName);
  return api;
}
