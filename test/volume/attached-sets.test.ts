// Tier: long

// Several volumes in one mount. sim/cluster/attach/sets.ts has their moves between machines.

import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';

import { callPlugin } from '../../src/volume/attach/plugin/engine.suite.ts';
import { isMounted } from '../../src/volume/mount/mounts.ts';
import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename);

test('two volumes are mounted, shared, restored and given up together', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, ['--volume-plugin', 'q.sock'], null);
  await createVolumes(machines, ['db', 'files']);
  const home = machines.path(0);
  const env = { ...process.env, QUORLITE_URL: machines.url(0) };
  const volume = (line: string, ...rest: string[]): Program =>
    new Program(['volume', ...line.split(' '), ...rest], '', { cwd: home, env });
  const engine = async (call: string, Name: string): Promise<string> =>
    String((await callPlugin({ socket: `${home}/q.sock` }, call, { Name, ID: 'a' })).Mountpoint);
  const both = 'mount --volume a=db --volume b=files';

  await engine('Mount', 'files');
  await says(volume(`${both} --force`), /^1: .*has mounted files without db/);
  await using command = volume(`${both} --wait -- sh -c`, 'echo started; exec sleep 600');
  await until('the wait', () => command.stderr.includes('without db') || null);
  await engine('Unmount', 'files');
  await command.prints(/started/);

  const shared = await engine('Mount', 'files');
  await sh(home, `echo old db > a/file; echo old files > '${shared}/file'`);
  const at = new Date(Date.now() + 1).toISOString();
  await says(volume('mount db c -- cat c/file b/file'), /^0: old db\nold files\n/);
  await sh(home, 'echo new | tee a/file b/file');
  assert.match(await (await fetch(`${machines.url(0)}/volumes`)).text(), /"heldWith":\["db"\]/);
  await says(volume(`restore --volume db --volume files --at ${at}`), /restore db files --undo\n$/);
  await says(command, /^75: /);
  await says(volume(`${both} --wait -- cat a/file b/file`), /^0: old db\nold files\n/);
  await says(volume('restore db files --undo'), /^0: /);
  await says(volume(`restore db --at ${at}`), /^0: .*db went back without files/s);

  await says(volume(`${both} --wait`), /^0: /);
  assert.equal(await sh(home, 'cat a/file b/file'), 'old db\nnew');
  {
    await using _writer = await open(`${home}/b/file`, 'a');
    await says(volume('unmount a'), /^1: .*--force/);
  }
  const last = await engine('Mount', 'files');
  await says(volume('unmount a'), /^1: .*db, files stay mounted/);
  assert.equal(await sh(last, 'echo last >> file; cat file'), 'new\nlast');
  await engine('Unmount', 'files');
  assert.deepEqual(
    [`${home}/a`, `${home}/b`, last].filter((one) => isMounted(one)),
    [],
  );
});

async function says(program: Program, expected: RegExp): Promise<void> {
  const { code, stdout, stderr } = await program.ended();
  assert.match(`${code}: ${stdout}${stderr}`, expected);
}
