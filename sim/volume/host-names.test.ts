import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { Scope } from '../../src/base/system/scope.ts';
import { LastingNames } from '../../src/volume/store/lasting-names.ts';
import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';

/** A volume on the machine `web1`. */
function mount() {
  const clock = new ManualClock();
  const scope = new Scope({ clock, logger: silentLogger });
  const reported: string[] = [];
  const names = new LastingNames(scope, ({ path }) => void reported.push(path));
  const store = new MemoryStore();
  const kernel = new SimulatedKernel(
    {
      holdReply: (until) => store.holdReply(until),
      handle: (request) => {
        if (request.kind === 'notice') names.take(request);
        return store.handle(request);
      },
    },
    { ...store.start(() => 0), hostNames: { machine: 'web1', given: null } },
    () => 0n,
  );
  const write = async (path: string, text: string): Promise<void> => {
    await kernel.call({ kind: 'open', path, handle: 1, truncates: false });
    await kernel.call({ kind: 'write', handle: 1, position: 0, data: Buffer.from(text) });
    await kernel.call({ kind: 'close', handle: 1 });
  };
  return { clock, scope, reported, kernel, write };
}

test('a lock that names the host is reported at once, however it is made', async () => {
  const { reported, kernel, write } = mount();
  await write('uidlist.lock', '17:web1');
  await write('other.lock', '17:web12');
  await write('yarn.lock', 'web1 '.repeat(100));
  await write('block', 'web1');
  await write('temp', '17:web1');
  await kernel.call({ kind: 'link', path: 'temp', to: 'linked.lock' });
  await kernel.call({ kind: 'make', path: 'wlock', target: 'web1:17' });
  await kernel.call({ kind: 'make', path: 'lock.d', target: null });
  await write('lock.d/web1.17', 'x');
  assert.deepEqual(reported, ['uidlist.lock', 'linked.lock', 'wlock', 'lock.d/web1.17']);
});

test('another name with the host name is reported only if it lasts', async () => {
  const { clock, scope, reported, kernel, write } = mount();
  for (let count = 0; count < 20; count++) {
    await write('web1.lower-test', 'x');
    await kernel.call({ kind: 'remove', path: 'web1.lower-test' });
    await write(`temp.web1.${count}`, 'x');
    await kernel.call({ kind: 'rename', path: `temp.web1.${count}`, to: 'saved' });
  }
  await write('rabbit@web1', 'x');
  clock.advance(5000);
  assert.deepEqual(reported, ['rabbit@web1']);
  for (let count = 0; count < 20; count++) await write(`web1-bin.${count}`, 'x');
  scope.stop();
  assert.equal(reported.length, 10);
});
