// Type-checks src/ against the oldest supported Node, as a step of `npm run check`.

import { spawnSync } from 'node:child_process';

import { ROOT } from './root.ts';

/** Code that uses a newer Node on purpose, as patterns of the compiler's errors. */
const GUARDED: readonly RegExp[] = [
  // The sidecar and the upgrade from 0.1 refuse to start without the newer node:sqlite.
  /^src\/programs\/sidecar\/file\/app-file\.ts.*'DatabaseSync/,
  /^src\/node\/upgrade\/replay\//,
  // An older Node has no proxy in its global agent, so the client uses none.
  /^src\/sdk\/remote\/exchange\.ts.*'proxyEnv'/,
  // The server takes WebSockets only if Node has this option.
  /^src\/server\/server\.ts.*'shouldUpgradeCallback'/s,
  // Only the declarations differ: the older ones do not allow `port: undefined`.
  /^src\/base\/net\/http-client\.ts.*property 'port'/s,
];

/** Declarations of a newer Node. If a package loads them, the compiler misses what Node lacks. */
const TOO_NEW = /\/@types\/node\/index\.d\.ts$|\/lib\.(?:esnext|dom)\b/;

const args = ['-p', 'tsconfig.oldest.json', '--pretty', 'false', '--listFiles'];
const { stdout } = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc', ...args], {
  cwd: ROOT,
  encoding: 'utf8',
  maxBuffer: Infinity,
  stdio: ['ignore', 'pipe', 'inherit'],
});
// The further lines of an error are indented.
const messages = stdout.split(/\r?\n(?! )/);
const errors = messages.filter((message) => /\berror TS\d+/.test(message));
const unused = GUARDED.filter((pattern) => !errors.some((error) => pattern.test(error)));
const findings = [
  ...errors.filter((error) => !GUARDED.some((pattern) => pattern.test(error))),
  ...messages.filter((file) => TOO_NEW.test(file)).map((file) => `${file} must not be loaded`),
  ...unused.map((pattern) => `${pattern.source} matches no error`),
];
if (findings.length > 0) {
  console.error(findings.join('\n'));
  console.error(
    'Use what the Node of "engines" has, or test for the feature and list the use in ' +
      'scripts/oldest-node.ts.',
  );
  process.exitCode = 1;
}
