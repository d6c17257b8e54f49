import type { TestContext } from 'node:test';

import { SystemClock } from '../../src/base/system/system.ts';
import { NodeHost } from '../../src/replication/host/node-host.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import type { TestOptions } from './nodes.ts';

/** The longest that `timeoutAfter` waits for the expected error, so that a test cannot hang. */
const REFUSAL_MS_MAX = 20_000;

/**
 * Returns options for a node whose attempt to join a cluster times out soon after it receives an
 * error that matches `refusal`. The node's clock is frozen until that error arrives, so the attempt
 * cannot time out too early.
 */
export function timeoutAfter(t: TestContext, refusal: RegExp): TestOptions {
  let startMs = performance.now() + REFUSAL_MS_MAX;
  const onPacket = Reflect.get(NodeHost.prototype, 'onPacket');
  function watch(this: NodeHost, from: string, packet: Packet): void {
    if (this.cluster === null && packet.kind === 'answer' && refusal.test(packet.error ?? ''))
      startMs = Math.min(startMs, performance.now());
    onPacket.call(this, from, packet);
  }
  t.mock.method(NodeHost.prototype, 'onPacket', watch);
  const clock = new SystemClock();
  clock.now = () => Math.max(0, performance.now() - startMs);
  return { joinTimeoutMs: 500, ports: { clock } };
}
