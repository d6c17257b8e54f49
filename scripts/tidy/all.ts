import { checkAdvice } from './advice.ts';
import { checkBugs } from './bugs.ts';
import { checkChangelog } from './changelog.ts';
import { checkComments } from './comments.ts';
import { checkCycles } from './cycles.ts';
import { checkDead } from './dead.ts';
import { checkGuest } from './guest.ts';
import { checkImports } from './imports.ts';
import { checkPackages } from './packages.ts';
import { checkPages } from './pages.ts';
import { checkPatterns } from './patterns.ts';
import { checkPlaces } from './places.ts';
import {
  type Check,
  type Finding,
  type Repository,
  type SourceFile,
  lineAt,
} from './repository.ts';
import { checkScopes } from './scopes.ts';
import { checkSizes } from './sizes.ts';
import { checkSpace } from './space.ts';
import { checkStdio } from './stdio.ts';
import { checkWords } from './words.ts';
import { checkWriters } from './writers.ts';

/** All checks, by the name that a suppression comment uses to refer to them. */
export const CHECKS: Readonly<Record<string, Check>> = {
  advice: checkAdvice,
  bugs: checkBugs,
  changelog: checkChangelog,
  comments: checkComments,
  cycles: checkCycles,
  dead: checkDead,
  guest: checkGuest,
  imports: checkImports,
  packages: checkPackages,
  pages: checkPages,
  patterns: checkPatterns,
  places: checkPlaces,
  scopes: checkScopes,
  sizes: checkSizes,
  space: checkSpace,
  stdio: checkStdio,
  words: checkWords,
  writers: checkWriters,
};

/**
 * Matches a suppression comment: `// tidy-allow <check>: reason`. The comment suppresses a finding
 * on the same line or on the next line.
 */
const ALLOW = /tidy-allow ([a-z]+)(?:: (\S.*))?/g;

interface Allowed {
  readonly file: string;
  readonly line: number;
  readonly check: string;
  readonly reason: string | undefined;
}

/**
 * Runs every check and returns the findings, sorted by file and line.
 *
 * A suppression comment that gives no reason, or that suppresses nothing, is also reported.
 */
export function checkAll(repository: Repository): Finding[] {
  const allowed = repository.sources.flatMap(findAllowed);
  const used = new Set<Allowed>();
  const findings = Object.entries(CHECKS).flatMap(([name, check]) =>
    check(repository).filter((finding) => {
      const exception = allowed.find((each) => covers(each, name, finding));
      if (exception !== undefined) used.add(exception);
      return exception === undefined;
    }),
  );
  const idle = allowed.filter((each) => !used.has(each) || each.reason === undefined);
  return [...findings, ...idle.map(suppressionFinding)].sort(
    (a, b) => compare(a.file, b.file) || a.line - b.line,
  );
}

function findAllowed(file: SourceFile): Allowed[] {
  return [...file.comments.matchAll(ALLOW)].map(({ 1: check, 2: reason, index }) => ({
    file: file.path,
    line: lineAt(file.text, index),
    check: check ?? '',
    reason,
  }));
}

function covers(allowed: Allowed, check: string, { file, line }: Finding): boolean {
  const near = line === allowed.line || line === allowed.line + 1;
  return allowed.check === check && allowed.file === file && near;
}

function suppressionFinding({ file, line, check, reason }: Allowed): Finding {
  const message =
    reason === undefined
      ? `tidy-allow ${check} needs a reason: "tidy-allow ${check}: why"`
      : `tidy-allow ${check} suppresses no finding: delete it`;
  return { file, line, message };
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
