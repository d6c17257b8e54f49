/** Divides the pages with examples among the test files of the folder `examples`. */

import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { describe, test } from 'node:test';

import { readPages } from './pages.ts';
import { RECIPES, runPage, VOLUME_PAGES } from './run.ts';

/** The pages of each file. A page belongs to the first file that matches it. */
export const SUBJECTS: Readonly<Record<string, RegExp>> = {
  develop: pagesNamed(`library library-details http migrations tenants changes undo-in-sql databases
    functions grpc import loading rqlite shell vectors`),
  recovery: pagesNamed('archive backups branches clones recovery-details two-machines'),
  production: pagesNamed(`production users deploy deploy-a-version machines members monitoring
    placement security tls upgrading`),
  others: /./,
};

/** Declares a test for each page of the subject that `file` is named after. */
export function testExamples(file: string): void {
  const subject = basename(file, '.test.ts');
  const pages = readPages()
    .filter(({ blocks }) => blocks.some(({ kind }) => kind !== 'marked'))
    .filter(
      ({ path }) => ![RECIPES, ...VOLUME_PAGES].includes(path) && subjectOf(path) === subject,
    );
  assert(pages.length > 0, `No page has the subject ${subject}`);
  describe('the examples run', { concurrency: 3 }, () => {
    for (const page of pages) test(page.path, async () => runPage(page));
  });
}

function subjectOf(path: string): string | undefined {
  return Object.keys(SUBJECTS).find((subject) => SUBJECTS[subject].test(path));
}

function pagesNamed(names: string): RegExp {
  return new RegExp(`/(?:${names.split(/\s+/).join('|')})\\.md$`);
}
