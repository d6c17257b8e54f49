import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { test } from 'node:test';

import { checkedVolumes } from '../../volume/mount/volume-options.ts';
import { exposedPaths } from '../run-command/exposed-paths.ts';
import { type RunOptions, runOptions } from '../run-command/options.ts';
import { ownFilesOf } from './own-files.ts';
import { kebabCase, optionEntries, type OptionSpec, resolveOptions } from './table.ts';
import { ValueError } from './value.ts';

const skip = process.platform !== 'linux' && 'volumes and --run-as need Linux';

/** The options that accept a path, but name no file of the node. */
const WITHOUT_OWN_FILE = {
  "the application's data": ['volume', 'file', 'exclude', 'cache', 'acceptLocal'],
  "another program's folder": ['kubeletDir'],
  secrets: ['clusterSecret', 'archiveKey'],
  'names in certificates': ['httpVerifyCommonName', 'peerVerifyCommonName', 'peerVerifyName'],
  'other text': ['runAs', 'httpAllowOrigin', 'zone', 'discoveryKey', 'restoreAt'],
};

test('each option of a node that accepts a path declares its file, or is listed here', () => {
  const undeclared = optionEntries(runOptions)
    .filter(([, spec]) => spec.ownFile === undefined)
    .filter(([, spec]) => /\b(?:file|dir|path|socket)/.test(spec.placeholder) || acceptsPath(spec))
    .map(([name]) => name);
  assert.deepEqual(undeclared.sort(), Object.values(WITHOUT_OWN_FILE).flat().sort());
});

test('each declared file is kept out of volumes, and from the user of --run-as', { skip }, () => {
  using root = fs.mkdtempDisposableSync(`${fs.realpathSync(tmpdir())}/quorlite-own-`);
  const file = `${root.path}/f`;
  fs.chmodSync(root.path, 0o777);
  fs.writeFileSync(file, '');
  const account = { uid: 4321, gid: 4321, login: null };
  const unreported: string[] = [];
  for (const [name, spec] of optionEntries(runOptions)) {
    if (spec.ownFile === undefined) continue;
    const flag = `--${kebabCase(name)}`;
    const options = acceptedForms(spec, file)
      .map((text) => optionsOf({ [name]: text, volume: root.path }))
      .find((one) => ownFilesOf(runOptions, one).some(({ path }) => path === file));
    assert.ok(options !== undefined, `${flag} gives no path`);
    const own = ownFilesOf(runOptions, options);
    const check = (): unknown => checkedVolumes({ ...options, own });
    if (flag === '--restore-from') assert.doesNotThrow(check);
    else assert.throws(check, new RegExp(`it contains .* \\(${flag}\\)`));
    if (!exposedPaths(account, own, []).some((text) => text.endsWith(flag))) unreported.push(flag);
  }
  assert.deepEqual(unreported, ['--health', '--app-version-file', '--proxy']);
});

test('ownFilesOf() takes no bucket, address or inline value for a file', () => {
  const options = optionsOf({
    archive: 's3://backups/shop',
    cdcConfig: 'stdout',
    discoveryConfig: '{"name":"nodes"}',
    health: 'unix:/run/app.sock:/ready',
    proxy: '8080=127.0.0.1:3000,8081=unix:3001',
    data: '/var/node',
  });
  const declared = ownFilesOf(runOptions, options).filter(({ source }) => source.startsWith('--'));
  assert.deepEqual(
    declared.map(({ path }) => path),
    ['/run/app.sock', '/var/node'].map((path) => resolve(path)),
  );
});

function optionsOf(flags: Record<string, string>): RunOptions {
  return resolveOptions(runOptions, { flags, env: {}, envPrefix: '', file: null });
}

function acceptsPath(spec: OptionSpec<unknown>): boolean {
  return acceptedForms(spec, '/srv/file').length > 0;
}

/** Returns the ways to write `file` that an option accepts. */
function acceptedForms(spec: OptionSpec<unknown>, file: string): string[] {
  const forms = [
    file,
    `file://${file}`,
    `unix:${file}`,
    `80=unix:${file}`,
    `${file}=a`,
    `a=${file}`,
  ];
  return forms.filter((text) => {
    try {
      spec.parse(text);
      return true;
    } catch (error) {
      if (error instanceof ValueError) return false;
      throw error;
    }
  });
}
