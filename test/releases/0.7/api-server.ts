// The simulator's model of Kubernetes' API and of its binder, served to real nodes over HTTP/2.

import { once } from 'node:events';
import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

import { Draw, Randomness, STREAM } from '../../../sim/common/random.ts';
import { ApiLink } from '../../../sim/kubernetes/api-link.ts';
import { FakeApiServer } from '../../../sim/kubernetes/api-server.ts';
import { bindSome } from '../../../sim/kubernetes/binder.ts';
import { Authority } from '../../../src/base/net/certificates.suite.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { silentLogger } from '../../../src/base/pure/logger.ts';
import { Scope } from '../../../src/base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../../src/base/system/system.ts';
import type { KubeKind } from '../../../src/volume/kubernetes/api/objects.ts';
import type { DeleteOptions } from '../../../src/volume/kubernetes/api/port.ts';
import { type ApiRequest, KUBE_RESOURCES } from '../../../src/volume/kubernetes/api/requests.ts';

const BIND_MS = 50;

/** The groups are the namespace, the plural of the kind, the name, and the subresource. */
const PATH = /\/v1(?:\/namespaces\/([^/]+))?\/(\w+)(?:\/([^/]+))?(\/status)?$/;

/** An API server on loopback. */
export interface ServedApi {
  readonly objects: FakeApiServer;
  readonly port: number;
  /** The certificate of its authority, in PEM. */
  readonly ca: string;
}

/** Serves an API without any objects, until `stack` is disposed. */
export async function serveApi(stack: AsyncDisposableStack): Promise<ServedApi> {
  const scope = stack.use(new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger }));
  const objects = new FakeApiServer(SYSTEM_CLOCK);
  const draw = new Draw(new Randomness(1), STREAM.link, 0);
  const link = new ApiLink({ server: objects, scope, draw, nodeName: 'api' });
  scope.every(BIND_MS, () => bindSome(objects, draw));

  const answer = async (
    request: http2.Http2ServerRequest,
    response: http2.Http2ServerResponse,
  ): Promise<void> => {
    const { status, body } = await link.send(await parseRequest(request), scope.signal);
    response.writeHead(status);
    for await (const text of body) response.write(text);
    response.end();
  };
  const authority = new Authority('kubernetes');
  const credentials = authority.issue({ commonName: 'api', names: ['127.0.0.1'] });
  const server = http2.createSecureServer(credentials);
  server.on('request', (request, response) => scope.spawn(answer(request, response)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  scope.onStop(() => server.close());
  return { objects, port: (server.address() as AddressInfo).port, ca: authority.cert };
}

/** The inverse of `httpFormOf`. It ignores selectors, because the tests have no pods to select. */
async function parseRequest(request: http2.Http2ServerRequest): Promise<ApiRequest> {
  const { pathname, searchParams } = new URL(request.url, 'https://127.0.0.1');
  const unknown = (): string => `The API has no path ${pathname}`;
  const [, namespace, plural, name, status] = must(PATH.exec(pathname), unknown);
  const resource = Object.entries(KUBE_RESOURCES).find(([, one]) => one.plural === plural);
  const kind = must(resource, unknown)[0] as KubeKind;
  const key = { namespace, name };
  if (request.method === 'DELETE') {
    const { preconditions } = (await json(request)) as { preconditions: DeleteOptions };
    return { verb: 'delete', kind, key, options: preconditions };
  }
  if (request.method !== 'GET') {
    const body = (await json(request)) as object;
    if (request.method === 'POST') return { verb: 'create', kind, key, body };
    return { verb: status === undefined ? 'patch' : 'patchStatus', kind, key, body };
  }
  if (name !== undefined) return { verb: 'get', kind, key };
  const resourceVersion = searchParams.get('resourceVersion');
  if (resourceVersion !== null) return { verb: 'watch', kind, selector: {}, resourceVersion };
  const limit = Number(searchParams.get('limit'));
  const continueToken = searchParams.get('continue') ?? '';
  return { verb: 'list', kind, selector: {}, limit, continueToken };
}
