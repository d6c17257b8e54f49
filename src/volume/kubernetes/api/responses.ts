/** Reads the API server's responses. Whatever is wrong with one becomes a `KubernetesError`. */

import type { KubeKind, KubeObjects } from './objects.ts';
import { KubernetesError, type KubernetesFailure } from './port.ts';
import type { ApiResponse } from './requests.ts';
import { slim } from './slim.ts';

/** The fields that the client itself reads from an object, a list, a watch event or a status. */
export interface ApiJson {
  readonly kind?: string;
  readonly metadata?: { readonly resourceVersion?: string; readonly continue?: string };
  readonly items?: readonly ApiJson[];
  readonly type?: string;
  readonly object?: ApiJson;
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly field?: string }[] };
}

/** The characters of a response or a watch event. etcd stores at most 1.5 MiB for an object. */
export const JSON_LENGTH_MAX: number = 16 * 2 ** 20;

const MESSAGE_LENGTH_MAX = 1000;

const FAILURES: Readonly<Record<number, KubernetesFailure>> = {
  400: 'invalid',
  401: 'forbidden',
  403: 'forbidden',
  404: 'not-found',
  409: 'conflict',
  410: 'expired',
  413: 'invalid',
  422: 'invalid',
};

/** Reads a whole body. */
export async function readApiJson({ status, body }: ApiResponse): Promise<ApiJson> {
  let text = '';
  for await (const piece of body) {
    text += piece;
    checkLength(text);
  }
  return parse(text, status);
}

/** Yields the events of a watch, as many at once as have arrived. */
export async function* readWatchEvents({ status, body }: ApiResponse): AsyncIterable<ApiJson[]> {
  let unfinished = '';
  for await (const piece of body) {
    const end = piece.lastIndexOf('\n');
    if (end >= 0) {
      const lines = (unfinished + piece.slice(0, end)).split('\n');
      unfinished = '';
      yield lines.map((line) => parse(line, status));
    }
    unfinished += piece.slice(end + 1);
    checkLength(unfinished);
  }
}

/** Returns the error that a Status object describes. */
export function errorOfStatus(status: ApiJson): KubernetesError {
  const message = status.message ?? JSON.stringify(status);
  return new KubernetesError(failureOf(status), message.slice(0, MESSAGE_LENGTH_MAX));
}

/** Returns the version of an object, a list or a bookmark. */
export function resourceVersionOf(json: ApiJson): string {
  const version = json.metadata?.resourceVersion;
  if (typeof version === 'string') return version;
  throw new KubernetesError('unavailable', 'the response has no resourceVersion');
}

/** Returns the slim form of an object. */
export function kubeObjectOf<K extends KubeKind>(kind: K, json: ApiJson): KubeObjects[K] {
  resourceVersionOf(json);
  return slim(kind, json);
}

function failureOf({ kind, code = 0, reason, details }: ApiJson): KubernetesFailure {
  // The 404 of a load balancer must not pass for the absence of an object.
  if (kind !== 'Status') return 'unavailable';
  if (reason === 'AlreadyExists') return 'exists';
  // The server takes another uid in a patch for an attempt to change that field.
  if (details?.causes?.some(({ field }) => field === 'metadata.uid') === true) return 'conflict';
  return FAILURES[code] ?? 'unavailable';
}

function checkLength(text: string): void {
  if (text.length > JSON_LENGTH_MAX)
    throw new KubernetesError('too-large', `the response exceeds ${JSON_LENGTH_MAX / 2 ** 20} MiB`);
}

/** The error quotes nothing, because a pod's manifest may have passwords. */
function parse(text: string, status: number): ApiJson {
  try {
    return { ...(JSON.parse(text) as ApiJson) };
  } catch {
    throw new KubernetesError('unavailable', `the response with the status ${status} is not JSON`);
  }
}
