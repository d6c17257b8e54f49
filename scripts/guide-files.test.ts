import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, posix } from 'node:path';
import { test } from 'node:test';

import { copyGuideFiles, findGuideFiles } from '../src/cli/help/guide-files.ts';
import { listFiles } from './files.ts';
import { guideFiles } from './guide-files.ts';
import { ROOT } from './root.ts';

const shipped = guideFiles();

test('the packages have each file that one of their pages links to', () => {
  const links = shipped
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) => linksOf(page).map((target) => ({ page, target })));
  assert.ok(links.some(({ target }) => target.startsWith('deploy/')));
  assert.deepEqual(
    links.filter(({ target }) => !shipped.some((file) => `${file}/`.startsWith(`${target}/`))),
    [],
  );
});

test('the packages have each file that a guide can tell to copy, and help finds it', () => {
  const offered = listFiles(ROOT).filter((file) =>
    /^(?:deploy|examples|proto)\/(?!.*\.gitignore$)/.test(file),
  );
  assert.ok(offered.includes('deploy/containers/shop-compose.service'));
  for (const file of offered) {
    assert.ok(shipped.includes(file), `Add ${file} to "files" in package.json`);
    assert.deepEqual(findGuideFiles(`../../${file}`), [file]);
  }
});

test('the packages have none of the secrets and data that the guides write', () => {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-guides-'));
  const written = ['docker/.env', 'docker/users.json', 'run/secret.toml', 'run/app/keys.yaml'];
  for (const file of [...written, '../examples/guestbook/data/app.db', 'run/as-app']) {
    const path = join(root.path, 'deploy', file);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, '');
  }
  assert.deepEqual(guideFiles(root.path), ['deploy/run/as-app']);
});

test('copyGuideFiles() writes all these files, and overwrites none', () => {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-guides-'));
  copyGuideFiles(root.path);
  for (const file of shipped)
    assert.ok(
      fs.readFileSync(join(root.path, file)).equals(fs.readFileSync(join(ROOT, file))),
      file,
    );
  fs.accessSync(join(root.path, 'deploy/run/as-app'), fs.constants.X_OK);
  for (const taken of [root.path, join(root.path, 'LICENSE')])
    assert.throws(() => copyGuideFiles(taken), /Cannot copy .* Name a new or empty folder/);
});

/** Returns the targets of a page's relative links and images, as paths in the repository. */
function linksOf(page: string): string[] {
  const prose = fs.readFileSync(join(ROOT, page), 'utf8').replaceAll(/^ *```[^]*?^ *```/gm, '');
  return [...prose.matchAll(/(?:\]\(|(?:src|href)=")(?!\w+:)([^)#"]+)/g)].map(([, link]) =>
    posix.join(posix.dirname(page), `${link}/.`),
  );
}
