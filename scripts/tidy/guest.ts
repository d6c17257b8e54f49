import { type Finding, type Repository, isTest, lineAt } from './repository.ts';

/** The code that can run on an application's thread. The rest has its process to itself. */
const LIBRARY = new RegExp(
  '^src/(?!cli/|programs/(?!key-value)|process/|volume/(?:fuse|mount|attach)/|' +
    'application/(?:launch/|proxy/socket)|base/system/(?:real-time|progress)|base/pure/realms)',
);

const FAKED = 'fake timers replace this: use a Clock, or base/system/system.ts';

const RULES: readonly (readonly [files: RegExp, pattern: RegExp, message: string])[] = [
  [LIBRARY, /(?<![.\w])(?:set|clear)(?:Timeout|Interval|Immediate)\b(?!:|\(\)|\(\w+:)/g, FAKED],
  [LIBRARY, /\b(?:Date\.now|new Date\(\)|performance\.now|AbortSignal\.timeout)/g, FAKED],
  [LIBRARY, /\b(?:process\.(?:nextTick|hrtime)|queueMicrotask)\b/g, FAKED],
  [
    LIBRARY,
    /\binstanceof (?:Error|Uint8Array)\b/g,
    'this is false for a value of another realm: use isError or isBytes',
  ],
  [
    /^src\/(?!base\/system\/threads\.ts)/,
    /\b(?:new Worker|parentPort)\b/g,
    'other code posts to this channel too: use startWorker and workerParent',
  ],
];

/** Checks that the library relies on nothing that an application's tools replace or share. */
export function checkGuest(repository: Repository): Finding[] {
  const findings: Finding[] = [];
  for (const { path, text, code } of repository.sources)
    for (const [files, pattern, message] of RULES) {
      if (!files.test(path) || isTest(path)) continue;
      for (const { index } of code.matchAll(pattern))
        findings.push({ file: path, line: lineAt(text, index), message });
    }
  return findings;
}
