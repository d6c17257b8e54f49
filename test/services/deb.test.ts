// Tier: service

// The .deb of `npm run build:packages`, unpacked in a folder. It needs lintian, man, tmux,
// bash-completion, zsh and fish.

import assert from 'node:assert/strict';
import { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { PROCESSORS } from '../../scripts/release/processors.ts';
import { ROOT } from '../../scripts/root.ts';
import { Terminal } from '../cluster/terminal.ts';
import { run } from '../package/commands.ts';

const PACKAGES = join(ROOT, 'build/packages');

const work = mkdtempDisposableSync(join(tmpdir(), 'quorlite-deb-'));
after(() => work.remove());
const share = join(work.path, 'usr/share');
process.env['CACHE_DIRECTORY'] = join(work.path, 'cache');
await sh(`dpkg-deb -R '${PACKAGES}'/*_${PROCESSORS[process.arch]}.deb .
  mkdir -p home/store home/.local/share/fish/generated_completions
  touch home/stock.csv 'home/two words.db'`);

/** What the user types before the tab key, and what the shell adds. */
const COMPLETED = {
  'volume unm': 'ount',
  'serve --http 127.0.0.1:4001 --bootstrap-e': 'xpect',
  'serve --role w': 'itness',
  'serve --id=a --role=w': 'itness',
  'serve --data sto': 're/',
  'serve --data=sto': 're/',
  'shell --file=stoc': 'k.csv',
  "shell --command 'SELECT 1' --mode m": 'arkdown',
  'load tw': String.raw`o\ words.db`,
  'help getting': '-started.md',
  'run -- quorli': 'te',
  'run -- cat stoc': 'k.csv',
};

/** The usual prompt of fish can be so long that a line wraps. */
const PROMPT = "function fish_prompt; echo '> '; end";
const BASH = ['bash', '--norc'];
const ZSH = ['zsh', '-f'];
const COMPINIT = 'autoload compinit; compinit -u';

/** Each shell, and the line that gives it the completion. */
const SHELLS: Readonly<Record<string, readonly [readonly string[], string]>> = {
  'bash with the installed file': [BASH, 'source /usr/share/bash-completion/bash_completion'],
  'bash alone': [BASH, 'source <(quorlite completion bash)'],
  'zsh with the installed file': [ZSH, `fpath+=${share}/zsh/vendor-completions; ${COMPINIT}`],
  'zsh alone': [ZSH, `${COMPINIT}; source <(quorlite completion zsh)`],
  'fish with the installed file': [['fish'], `set fish_autosuggestion_enabled 0; ${PROMPT}`],
};

test('lintian finds no error or warning that an override does not explain', async () => {
  await sh(`lintian --allow-root --fail-on error,warning '${PACKAGES}'/*.deb`);
  await sh('md5sum --quiet -c DEBIAN/md5sums');
});

test('man finds the page, and formats it without a warning', async () => {
  assert.equal(await sh(`man --warnings=w -M ${share}/man quorlite 2>&1 >page`), '');
  assert.match(readFileSync(join(work.path, 'page'), 'utf8'), /quorlite volume restore/);
});

test('the notices name each package that the executable unpacks', async () => {
  const notices = await sh('usr/bin/quorlite help THIRD-PARTY-NOTICES');
  const archive = `${PACKAGES}/quorlite-linux-${process.arch}.tar.gz`;
  assert.ok(notices === (await sh(`tar -xOf '${archive}' THIRD-PARTY-NOTICES`)));
  assert.ok(notices === readFileSync(join(share, 'doc/quorlite/THIRD-PARTY-NOTICES'), 'utf8'));
  const manifests = globSync(join(work.path, 'cache/**/node_modules/{*,@*/*}/package.json'));
  assert.ok(manifests.length > 0);
  const packages = manifests.map((file) => {
    const { name, version } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
    return `${name} ${version}`;
  });
  for (const subject of [...packages, 'Node.js', 'SQLite', 'preact'])
    assert.ok(notices.includes(`\n${subject}`), subject);
});

for (const [name, [shell, setup]] of Object.entries(SHELLS)) {
  test(`${name} completes commands, flags, choices and paths`, async () => {
    const home = join(work.path, 'home');
    const path = `PATH=${work.path}/usr/bin:/usr/bin:/bin`;
    const env = ['env', '-C', home, `HOME=${home}`, `XDG_DATA_DIRS=${share}`, 'PS1=> ', path];
    await using terminal = await Terminal.start(shell, env);
    await terminal.type(`${setup}; printf 'is %s\\n' ready`, 'Enter');
    await terminal.matches(/is ready\s*\n\S/);
    for (const [typed, added] of Object.entries(COMPLETED)) {
      await terminal.type(`quorlite ${typed}`, 'Tab');
      await terminal.shows(`quorlite ${typed}${added}`);
      await terminal.type('', 'C-u');
    }
  });
}

function sh(script: string): Promise<string> {
  return run(work.path, 'sh', ['-ec', script]);
}
