import { type Finding, type Repository, fileAt, isTest, lineAt } from './repository.ts';

const FILE = 'docs/internals/regressions.md';

/** Matches the bug numbers at the start of a test title: `E8: ` or `L13, R10: `. */
const CITED = /['"`]((?:[A-Z]\d+, )*[A-Z]\d+): /g;

/** Matches the bug numbers in the first cell of a row. */
const ROW = /^\| ((?:[A-Z]\d+, )*[A-Z]\d+) \|/;

/** Checks that docs/internals/regressions.md lists exactly the bugs that test titles cite. */
export function checkBugs(repository: Repository): Finding[] {
  const rows = (fileAt(repository, FILE)?.lines ?? []).flatMap((text, i) => {
    const bugs = ROW.exec(text)?.[1]?.split(', ') ?? [];
    return bugs.map((bug) => ({ bug, file: FILE, line: i + 1 }));
  });
  const cited = repository.sources
    .filter(({ path }) => isTest(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(CITED)].flatMap(({ 1: bugs = '', index }) =>
        bugs.split(', ').map((bug) => ({ bug, file: path, line: lineAt(text, index) })),
      ),
    );
  return [
    ...without(cited, rows, (bug) => `describe bug ${bug} in ${FILE}`),
    ...without(rows, cited, (bug) => `no test title cites bug ${bug}: cite it, or delete it here`),
  ];
}

interface Mention {
  readonly bug: string;
  readonly file: string;
  readonly line: number;
}

function without(
  some: readonly Mention[],
  others: readonly Mention[],
  say: (bug: string) => string,
): Finding[] {
  const known = new Set(others.map(({ bug }) => bug));
  return some
    .filter(({ bug }) => !known.has(bug))
    .map(({ bug, file, line }) => ({ file, line, message: say(bug) }));
}
