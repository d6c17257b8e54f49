import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { ownFilesOf } from '../options/own-files.ts';
import { resolveOptions } from '../options/table.ts';
import { exposedPaths } from './exposed-paths.ts';
import { runOptions } from './options.ts';

const skip = process.platform !== 'linux' && '--run-as needs Linux';

test("exposedPaths() follows links, and allows a volume's own folder", { skip }, () => {
  using root = fs.mkdtempDisposableSync(`${fs.realpathSync(tmpdir())}/quorlite-exposed-`);
  const open = `${root.path}/open`;
  fs.mkdirSync(open);
  fs.chmodSync(open, 0o777);
  fs.symlinkSync('open', `${root.path}/link`);
  const flags = { data: `${root.path}/node`, appEnv: `${root.path}/link/.env` };
  const options = resolveOptions(runOptions, { flags, env: {}, envPrefix: '', file: null });
  const own = ownFilesOf(runOptions, options);
  const volumes = [open, `${open}/files`].map((path) => ({ path, given: path }));
  const found = exposedPaths({ uid: 4321, gid: 4321, login: null }, own, volumes);
  assert.deepEqual(
    found.filter((text) => text.includes('path of --')),
    ['--app-env', '--volume'].map(
      (flag) => `The user of --run-as can change ${open}, which is in the path of ${flag}`,
    ),
  );
});
