import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

/**
 * Runs the script as `npm COMMAND` does, in a checkout where npm 10 has deleted the link to Node.
 * `project` is where npm runs, relative to the checkout. Returns what the build printed.
 */
function prepare(command: string, project: string): string {
  using checkout = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-prepare-'));
  const at = (path: string): string => join(fs.realpathSync(checkout.path), path);
  const bin = at(`node_modules/node-${process.platform}-${process.arch}/bin`);
  for (const folder of [bin, at('node_modules/.bin')]) fs.mkdirSync(folder, { recursive: true });
  fs.symlinkSync(process.execPath, join(bin, 'node'));
  fs.cpSync(join(import.meta.dirname, 'prepare.js'), at('scripts/prepare.js'));
  fs.writeFileSync(at('package.json'), '{ "type": "module" }');
  fs.writeFileSync(at('scripts/build.ts'), 'process.stdout.write("built");');
  const env = { npm_command: command, npm_config_local_prefix: at(project) };
  const output = execFileSync(process.execPath, [at('scripts/prepare.js')], { env });
  assert.equal(fs.realpathSync(at('node_modules/.bin/node')), fs.realpathSync(process.execPath));
  return output.toString();
}

test('prepare restores the link to Node, and does not build after npm ci in a checkout', () => {
  assert.equal(prepare('ci', '.'), '');
});

test('prepare builds for npm pack, and for npm ci in an application', () => {
  assert.equal(prepare('pack', '.'), 'built');
  assert.equal(prepare('ci', '../application'), 'built');
});

test('prepare builds for npx only outside the checkout', () => {
  assert.equal(prepare('exec', '.'), '');
  assert.equal(prepare('exec', '../application'), 'built');
});
