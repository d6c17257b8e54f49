/**
 * The requests of Kubernetes' API, and their form in HTTP.
 * https://kubernetes.io/docs/reference/using-api/api-concepts/
 */

import { must } from '../../../base/pure/assert.ts';
import type { KubeKind, ObjectKey } from './objects.ts';
import { type DeleteOptions, KubernetesError, type Selector } from './port.ts';

/** Carries requests to an API server. The simulator has its own. */
export interface ApiTransport {
  /**
   * Resolves when the response begins, whatever its status. An abort frees the request.
   * A lost connection fails the call or the body with a `KubernetesError`, within seconds.
   */
  send(request: ApiRequest, signal: AbortSignal): Promise<ApiResponse>;
  /** Sends further requests over a new connection, which may reach another server. */
  reconnect(): void;
}

/** One request. */
export type ApiRequest = { readonly kind: KubeKind } & (
  | { readonly verb: 'get'; readonly key: ObjectKey }
  | {
      readonly verb: 'create' | 'patch' | 'patchStatus';
      readonly key: ObjectKey;
      readonly body: object;
    }
  | { readonly verb: 'delete'; readonly key: ObjectKey; readonly options: DeleteOptions }
  | {
      readonly verb: 'list';
      readonly selector: Selector;
      readonly limit: number;
      readonly continueToken: string;
    }
  | { readonly verb: 'watch'; readonly selector: Selector; readonly resourceVersion: string }
);

/** A response, whose body is still arriving. */
export interface ApiResponse {
  readonly status: number;
  /** From the header `Retry-After`; 0 without it. */
  readonly retryAfterMs: number;
  readonly body: AsyncIterable<string>;
}

/** A request in HTTP. The body is sent as JSON. */
export interface HttpForm {
  readonly method: string;
  readonly path: string;
  readonly body: object | null;
}

/** The server ends each watch after this long. A watch that lasts longer is stuck. */
export const WATCH_MS = 120_000;

interface Resource {
  readonly apiVersion: string;
  readonly plural: string;
  readonly isNamespaced: boolean;
}

/** Where the API has each kind. */
export const KUBE_RESOURCES: Readonly<Record<KubeKind, Resource>> = {
  Pod: { apiVersion: 'v1', plural: 'pods', isNamespaced: true },
  Node: { apiVersion: 'v1', plural: 'nodes', isNamespaced: false },
  PersistentVolumeClaim: { apiVersion: 'v1', plural: 'persistentvolumeclaims', isNamespaced: true },
  PersistentVolume: { apiVersion: 'v1', plural: 'persistentvolumes', isNamespaced: false },
  StorageClass: { apiVersion: 'storage.k8s.io/v1', plural: 'storageclasses', isNamespaced: false },
  Event: { apiVersion: 'v1', plural: 'events', isNamespaced: true },
};

const OBJECT_NAME = /^[a-z\d][a-z\d.-]{0,252}$/;

/** @throws {KubernetesError} `not-found` for a name that no object can have */
export function httpFormOf(request: ApiRequest): HttpForm {
  const { apiVersion, plural, isNamespaced } = KUBE_RESOURCES[request.kind];
  const root = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  if ('selector' in request) {
    // With the namespace only in the selector, Kubernetes 1.34 begins page two at a wrong place.
    const selected = request.selector.fields?.['metadata.namespace'];
    const parent = selected === undefined ? root : `${root}/namespaces/${segment(selected)}`;
    return { method: 'GET', path: `${parent}/${plural}?${queryOf(request)}`, body: null };
  }
  const { namespace, name } = request.key;
  const collection = isNamespaced
    ? `${root}/namespaces/${segment(must(namespace, () => `${name} has no namespace`))}/${plural}`
    : `${root}/${plural}`;
  if (request.verb === 'create') return { method: 'POST', path: collection, body: request.body };
  const path = `${collection}/${segment(name)}`;
  switch (request.verb) {
    case 'get':
      return { method: 'GET', path, body: null };
    case 'patch':
      return { method: 'PATCH', path, body: request.body };
    case 'patchStatus':
      return { method: 'PATCH', path: `${path}/status`, body: request.body };
    case 'delete': {
      const { uid, resourceVersion, gracePeriodSeconds } = request.options;
      const body = { preconditions: { uid, resourceVersion }, gracePeriodSeconds };
      return { method: 'DELETE', path, body };
    }
  }
}

/** Names come from users' manifests. Escaping is not enough: the server takes `%2F` for a slash. */
function segment(name: string): string {
  if (OBJECT_NAME.test(name)) return name;
  throw new KubernetesError('not-found', 'no object can have that name');
}

function queryOf(request: Extract<ApiRequest, { selector: Selector }>): string {
  const { fields, labels } = request.selector;
  const query = new URLSearchParams();
  if (fields !== undefined) query.set('fieldSelector', selectorText(fields));
  if (labels !== undefined) query.set('labelSelector', selectorText(labels));
  if (request.verb === 'list') {
    query.set('limit', String(request.limit));
    if (request.continueToken !== '') query.set('continue', request.continueToken);
  } else {
    query.set('watch', 'true');
    query.set('resourceVersion', request.resourceVersion);
    query.set('allowWatchBookmarks', 'true');
    query.set('timeoutSeconds', String(WATCH_MS / 1000));
  }
  return query.toString();
}

function selectorText(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${value.replaceAll(/[\\,=]/g, '\\$&')}`)
    .join(',');
}
