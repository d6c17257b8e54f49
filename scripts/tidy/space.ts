import { type Finding, type Repository, isTest, lineAt } from './repository.ts';

const ACCOUNT = 'src/base/disk/account.ts';

/** Matches an implementation of `Disk`, or a decorator of one. */
const DISK = /\bclass \w+ (?:implements Disk|extends \w+Disk)\b/;

const READS = [
  // Only a method that takes a path is that of a disk.
  /(?<!(?:\baccountOf\([\w.#]+\)|[aA]ccount)\s*)\.freeBytes\((?!\))/g,
  // The fields of statfs(2) with the free blocks.
  /\b(?:bavail|bfree)\b/g,
];

const MESSAGE = `only the account reads the free space: use accountOf(disk) of ${ACCOUNT}`;

/** Checks that no code decides alone whether the disk has room. */
export function checkSpace(repository: Repository): Finding[] {
  return repository.sources
    .filter(({ path }) => path.startsWith('src/') && !isTest(path) && path !== ACCOUNT)
    .filter(({ code }) => !DISK.test(code))
    .flatMap(({ path, text, code }) =>
      READS.flatMap((pattern) => [...code.matchAll(pattern)]).map(({ index }) => ({
        file: path,
        line: lineAt(text, index),
        message: MESSAGE,
      })),
    );
}
