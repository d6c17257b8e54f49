import { type Finding, type Repository, isTest, lineAt } from './repository.ts';

const FOLDERS = new RegExp(
  '^src/(?:replication/host|cluster|process|volume(?!/fuse)|' +
    'application|node/recovery|cli/drivers)/',
);

const RULES: readonly (readonly [RegExp, string])[] = [
  [
    /(?:clock|CLOCK)\.after\(|(?<![.\w])set(?:Timeout|Interval)\(/g,
    'nothing cancels this timer when its owner stops: use a Scope, sleep or within',
  ],
  [/\.catch\(\s*\(\) =>/g, 'name the expected failures: use scope.tolerate, nullIf or markHandled'],
];

/** Checks that background work has no timers outside a scope, and drops no unnamed failure. */
export function checkScopes(repository: Repository): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text, code } of repository.sources) {
    if (!FOLDERS.test(path) || isTest(path)) continue;
    for (const [pattern, message] of RULES)
      for (const { index } of code.matchAll(pattern))
        findings.push({ file: path, line: lineAt(text, index), message });
  }
  return findings;
}
