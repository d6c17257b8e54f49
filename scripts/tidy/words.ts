import { type Finding, type Repository, type SourceFile, isTest, lineAt } from './repository.ts';

/** A forbidden pattern, and what to write instead. */
interface Banned {
  readonly pattern: RegExp;
  readonly instead: string;
  /** Whether to search the code or the comments. */
  readonly part: 'code' | 'comments';
  /** Selects the files to check. By default all files are checked. */
  readonly where?: (path: string) => boolean;
}

const BANNED: readonly Banned[] = [
  {
    pattern: /\benum\s+\w+\s*\{/g,
    instead: 'do not use enum: use a union of string literals',
    part: 'code',
  },
  {
    pattern: /^\s*(?:private|protected|public)\s+[\w#*[]/gm,
    instead: 'do not use private, protected or public: use #name for private members',
    part: 'code',
  },
  {
    pattern: /(?:[:<|&]|\bas|=>)\s*any\b(?!\s*[.(])|,\s*any\s*[,>]/g,
    instead: 'do not use `any`: use `unknown` and narrow it',
    part: 'code',
  },
  {
    pattern: /\bconsole\s*\./g,
    instead: 'do not use console: use the Logger you were given',
    part: 'code',
    where: (path) =>
      path.startsWith('src/') &&
      !/^src\/apps\/(?:cli|shell|demo|compat)\//.test(path) &&
      !isTest(path),
  },
  {
    pattern: /\.only\(|\bonly:\s*true/g,
    instead: 'remove .only, or the other tests will not run',
    part: 'code',
    where: isTest,
  },
  {
    pattern: /\bawait\s+(?:\w+\.)?setTimeout\(|\bsleep\(|\bsetTimeout\(\s*resolve\b/g,
    instead: 'do not sleep in a test: wait for the condition',
    part: 'code',
    where: isTest,
  },
  {
    pattern: /\b(?:TODO|FIXME|XXX|HACK)\b/g,
    instead: 'do not leave to-do notes: do the work, or document the limitation and its reason',
    part: 'comments',
  },
];

/** Reports uses of the forbidden patterns. */
export function checkWords(repository: Repository): Finding[] {
  return repository.sources.flatMap((file) =>
    BANNED.filter(({ where }) => where?.(file.path) ?? true).flatMap((banned) =>
      findBanned(file, banned),
    ),
  );
}

function findBanned(file: SourceFile, { pattern, instead, part }: Banned): Finding[] {
  return [...file[part].matchAll(pattern)].map(({ 0: found, index }) => {
    const start = index + (found.length - found.trimStart().length);
    return { file: file.path, line: lineAt(file.text, start), message: instead };
  });
}
