import { type Finding, type Repository, type SourceFile, isTest, lineAt } from './repository.ts';

/** A forbidden pattern, and what to write instead. */
interface Banned {
  readonly pattern: RegExp;
  readonly instead: string;
  /** Selects the files to check. By default all files are checked. */
  readonly where?: (path: string) => boolean;
}

const BANNED: readonly Banned[] = [
  {
    pattern: /^\s*(?:private|protected|public)\s+[\w#*[]/gm,
    instead: 'do not use private, protected or public: use #name for private members',
  },
  {
    pattern: /\.only\(|\bonly:\s*true/g,
    instead: 'remove .only, or the other tests will not run',
    where: isTest,
  },
  {
    pattern: /\bawait\s+(?:\w+\.)?setTimeout\(|\bsleep\(|\bsetTimeout\(\s*resolve\b/g,
    instead: 'do not sleep in a test: wait for the condition',
    where: isTest,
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

function findBanned(file: SourceFile, { pattern, instead }: Banned): Finding[] {
  return [...file.code.matchAll(pattern)].map(({ 0: found, index }) => {
    const start = index + (found.length - found.trimStart().length);
    return { file: file.path, line: lineAt(file.text, start), message: instead };
  });
}
