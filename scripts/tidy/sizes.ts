import { type Finding, type Repository, isTest } from './repository.ts';

/** The maximum number of lines in a source file. */
export const FILE_LINES_MAX = 500;

/** The maximum number of lines in a test or suite, which may be a long list of cases. */
export const TEST_LINES_MAX = 900;

/** The maximum line width. The formatter does not enforce it for comments and strings. */
export const LINE_COLUMNS_MAX = 100;

/** Checks the length of files and the width of lines. */
export function checkSizes(repository: Repository): Finding[] {
  return repository.sources.flatMap((file) => {
    const findings: Finding[] = [];
    const linesMax = isTest(file.path) ? TEST_LINES_MAX : FILE_LINES_MAX;
    const lines = file.text.endsWith('\n') ? file.lines.length - 1 : file.lines.length;
    if (lines > linesMax) {
      const message = `this file has ${lines} lines (limit ${linesMax}): split it`;
      findings.push({ file: file.path, line: 1, message });
    }
    file.lines.forEach((line, i) => {
      if (line.length <= LINE_COLUMNS_MAX || line.includes('://')) return;
      const message = `this line has ${line.length} columns (limit ${LINE_COLUMNS_MAX}): wrap it`;
      findings.push({ file: file.path, line: i + 1, message });
    });
    return findings;
  });
}
