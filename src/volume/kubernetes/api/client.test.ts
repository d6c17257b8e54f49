import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { must } from '../../../base/pure/assert.ts';
import { recordingLogger } from '../../../base/pure/logger.suite.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { kubernetesClient } from './client.ts';
import { type ApiRequest, type ApiResponse, type ApiTransport, httpFormOf } from './requests.ts';
import { JSON_LENGTH_MAX } from './responses.ts';

const KEY = { namespace: 'shop', name: 'web' };
const POD = { metadata: { ...KEY, uid: 'u', resourceVersion: '7' }, spec: {} };
const LIST = { metadata: { resourceVersion: '9' }, items: [POD] };

/** A client whose requests wait until the test answers them. */
class ScriptedTransport implements ApiTransport {
  readonly log: string[] = [];
  readonly clock = new ManualClock();
  readonly scope = new Scope({ clock: this.clock, logger: recordingLogger(this.log) });
  readonly api = kubernetesClient(this, { scope: this.scope, nodeName: 'a' });
  readonly waiting: { path: string; resolve: (response: ApiResponse) => void }[] = [];
  reconnects = 0;

  send(request: ApiRequest): Promise<ApiResponse> {
    return new Promise((resolve) => this.waiting.push({ path: httpFormOf(request).path, resolve }));
  }

  reconnect(): void {
    this.reconnects++;
  }

  /** Begins the answer to the next request, whose path must match. */
  async begin(path: RegExp, status = 200): Promise<PassThrough> {
    await setImmediate();
    const next = must(this.waiting.shift(), () => `No request for ${path}`);
    assert.match(next.path, path);
    const body = new PassThrough({ objectMode: true });
    next.resolve({ status, retryAfterMs: 2000, body });
    return body;
  }

  async answer(path: RegExp, json: object | string, status = 200): Promise<void> {
    (await this.begin(path, status)).end(
      typeof json === 'string' ? json : `${JSON.stringify(json)}\n`,
    );
  }

  async pass(ms: number): Promise<void> {
    await setImmediate();
    this.clock.advance(ms);
    await setImmediate();
  }
}

test('get() keeps only the fields that quorlite reads', async () => {
  const script = new ScriptedTransport();
  const asking = script.api.get('Pod', KEY);
  const claim = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
  const mount = { name: 'share', readOnly: true };
  await script.answer(/web$/, {
    metadata: {
      ...POD.metadata,
      managedFields: [],
      annotations: { other: 'x', 'csi.quorlite/a': 'y' },
    },
    spec: {
      containers: [{ image: 'web', volumeMounts: [{ ...mount, mountPath: '/films' }] }],
      volumes: [claim, { name: 'share', nfs: { path: '/' } }],
    },
  });
  assert.deepEqual(await asking, {
    metadata: { ...POD.metadata, annotations: { 'csi.quorlite/a': 'y' } },
    spec: { containers: [{ volumeMounts: [mount] }], volumes: [claim, { name: 'share', nfs: {} }] },
  });
});

test("get() and list() take no proxy's answer for the absence of objects", async () => {
  const script = new ScriptedTransport();
  for (const ask of [() => script.api.get('Pod', KEY), () => script.api.list('Pod', {})])
    for (const status of [200, 404])
      for (const body of ['<html>', 'null', '{"code":404}'])
        await Promise.all([
          assert.rejects(ask(), { failure: 'unavailable' }),
          script.answer(/pods/, body, status),
        ]);
});

test('get() waits as long as a busy server asks, and gives up after three attempts', async () => {
  const script = new ScriptedTransport();
  const refused = assert.rejects(script.api.get('Pod', KEY), /too many requests/);
  for (let attempt = 0; attempt < 3; attempt++) {
    await script.answer(/web$/, 'Too many requests', 429);
    await script.pass(1999);
    assert.equal(script.waiting.length, 0);
    await script.pass(1);
  }
  await refused;
});

test('get() leaves a server that does not answer in time, and ends with its scope', async () => {
  const script = new ScriptedTransport();
  await Promise.all([
    assert.rejects(script.api.get('Pod', KEY), { failure: 'unavailable', message: /timed out/ }),
    script.pass(15_000),
  ]);
  assert.equal(script.reconnects, 1);
  const asking = script.api.get('Pod', KEY);
  script.scope.stop();
  await assert.rejects(asking, { failure: 'unavailable' });
});

test('list() goes on after an empty page, and asks for less after a huge one', async () => {
  const script = new ScriptedTransport();
  const asking = script.api.list('Pod', {});
  await script.answer(/limit=100$/, { metadata: { continue: 'a+b' }, items: [] });
  await script.answer(/limit=100&continue=a%2Bb$/, ' '.repeat(JSON_LENGTH_MAX + 1));
  await script.answer(/limit=10&continue=a%2Bb$/, LIST);
  assert.deepEqual(await asking, [POD]);
});

test('list() puts a selected namespace in the path', async () => {
  const script = new ScriptedTransport();
  const asking = script.api.list('Pod', { fields: { 'metadata.namespace': 'shop' } });
  await script.answer(/^\/api\/v1\/namespaces\/shop\/pods\?/, LIST);
  assert.deepEqual(await asking, [POD]);
});

test('watch() resumes at a bookmark, also when stuck, and lists again after 410', async () => {
  const script = new ScriptedTransport();
  const cache = script.api.watch('Pod', script.scope, { onChange: () => {} });
  await script.answer(/limit/, LIST);
  const body = await script.begin(/resourceVersion=9&/);
  body.write('{"type":"BOOKMARK","object":{"meta');
  body.end('data":{"resourceVersion":"20"}}}\n{"type":"DELE');
  await script.pass(3000);
  assert.deepEqual([cache.isSynced, cache.get(KEY)], [true, POD]);
  await script.begin(/resourceVersion=20&/);
  await script.pass(135_000);
  assert.match(String(cache.problem), /timed out/);
  await script.pass(3000);
  await script.answer(/resourceVersion=20&/, {
    type: 'ERROR',
    object: { kind: 'Status', code: 410 },
  });
  await script.pass(3000);
  assert.equal(cache.isSynced, false);
  await script.answer(/limit/, { metadata: { resourceVersion: '30' }, items: [] });
  await script.begin(/resourceVersion=30&/);
  await script.pass(0);
  assert.deepEqual([cache.isSynced, cache.list(), script.log], [true, [], []]);
});

test('watch() without the right to watch is never synced, backs off, and warns once', async () => {
  const script = new ScriptedTransport();
  const cache = script.api.watch('Pod', script.scope, {
    onChange: () => assert.equal(cache.isSynced, false),
  });
  for (const pauseMs of [100, 200, 400, 800, 1600, 3000, 3000]) {
    await script.answer(/limit/, LIST);
    await script.answer(/watch/, { kind: 'Status', code: 403, message: 'no right' }, 403);
    await script.pass(pauseMs - 1);
    assert.equal(script.waiting.length, 0);
    await script.pass(1);
  }
  assert.equal(cache.problem, 'Cannot watch the pods: no right');
  assert.equal(script.log.length, 1);
});
