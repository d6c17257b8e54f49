// `quorlite dev` mounts in namespaces of its own, so these tests need none.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { messageOf } from '../../src/base/pure/errors.ts';
import { findMountSetup } from '../../src/volume/mount/mount-setup.ts';
import { until } from '../cluster/nodes.ts';
import { Program, runProgram } from '../cluster/program.ts';

const skip = await findMountSetup(null).then(
  () => false,
  (error: unknown) => `the kernel lacks FUSE, or denies it to this user: ${messageOf(error)}`,
);

test(
  'the example keeps its row and its upload when the active node is killed',
  { skip },
  async () => {
    using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-example-'));
    const [listen, target, base] = await findFreePorts(8);
    const route = `127.0.0.1:${listen}=127.0.0.1:${target}`;
    const line = `dev --volume data --http-base ${base} --proxy ${route}`;
    const command = [process.execPath, join(ROOT, 'examples/guestbook/server.mjs'), String(target)];
    await using dev = new Program([...line.split(' '), '--', ...command], '', { cwd: folder.path });
    const [, directory = ''] = await dev.prints(/data is in (.*), and is deleted/);
    const [, killed, pid] = await dev.prints(/To kill (n\d), run: kill -9 (\d+)\n/);

    const url = `http://127.0.0.1:${listen}`;
    const content = Buffer.alloc(200_000, 'an upload');
    const body = new FormData();
    body.set('text', 'Hello');
    body.set('file', new File([content], 'upload.txt'));
    assert.equal((await fetch(`${url}/entries`, { method: 'POST', body })).status, 201);
    process.kill(Number(pid), 'SIGKILL');
    await dev.prints(new RegExp(String.raw`n\d took over from ${killed} after \d+\.\d s`));

    const listed = await until('an answer', () => fetch(`${url}/entries`).catch(() => null));
    const { entries } = (await listed.json()) as { entries: { text: string; upload: string }[] };
    assert.deepEqual(
      entries.map(({ text }) => text),
      ['Hello'],
    );
    assert.ok(content.equals(await (await fetch(`${url}/uploads/${entries[0]?.upload}`)).bytes()));
    dev.signal('SIGINT');
    assert.equal((await dev.ended()).code, 0, dev.stderr);
    assert.deepEqual(fs.readdirSync(folder.path, { recursive: true }), ['data']);
    assert.equal(fs.existsSync(directory), false);
  },
);

test('dev refuses a volume without a command, and the reverse', async () => {
  for (const line of ['dev --volume data', 'dev -- ./server']) {
    const { code, stderr } = await runProgram(line.split(' '));
    assert.equal(code, 1);
    assert.match(stderr, /needs its folder and its command/);
  }
});
