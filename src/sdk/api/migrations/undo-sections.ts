/**
 * Finds the part of a file that another tool would run only to undo the rest. Only that tool's
 * markers are certain. What the statements do proves nothing: a migration may remove its own work.
 */

import type { ScriptStatement } from '../../../sqlite/text/splitter.ts';
import type { MigrationComment } from './comments.ts';

/** The comments that begin a tool's sections. Without `up`, the undo section ends with the file. */
interface Markers {
  readonly up?: RegExp;
  readonly down: RegExp;
}

/** No prose looks like these, so they count anywhere, also after a missing semicolon. */
const DIRECTIVES: Readonly<Record<string, Markers>> = {
  dbmate: { up: /^--\s*migrate:up(?: +\w+:\w+)*$/i, down: /^--\s*migrate:down\b/im },
  goose: { up: /^--\s*\+goose\s+up$/i, down: /^--\s*\+goose\s+down\b/im },
  'sql-migrate': {
    up: /^--\s*\+migrate\s+up(?: notransaction)?$/i,
    down: /^--\s*\+migrate\s+down\b/im,
  },
  Play: { up: /^--+\s*!Ups$/, down: /^--+\s*!Downs\b/ },
  MyBatis: { down: /^--\s*\/\/\s*@UNDO\b/ },
  tern: { down: /^---- create above \/ drop below ----/ },
  Atlas: { down: /^-- down\.sql --$/ },
};

/** The markers of node-pg-migrate and of npm's `sqlite`. Both tools allow a remark after them. */
const UP_HEADING = /^--[-\s]*up(?: migration)?(?:$|\s*[:(]|\s+-)/i;
const DOWN_HEADING = /^--[-\s]*down(?: migration)?(?:$|\s*[:(]|\s+-)/i;
const BARE_DOWN_HEADING = /^--[-\s]*(?:Down|DOWN)(?: [Mm]igration| MIGRATION)?[-\s]*$/;

/** How people head both an undo section and a note on undoing. */
const DOUBTFUL_HEADING =
  /^\W*(?:down|downgrade|undo|rollback|revert)(?: migration| script)?(?:\W*$|\s*[:(/])/i;

const NO_CHANGE = /^(?:commit|end|pragma\s+foreign_key\w+|release)\b/i;

/** Returns the marker of an undo section that is not empty. */
export function undoMarkerOf(
  statements: readonly ScriptStatement[],
  comments: readonly MigrationComment[],
): MigrationComment | undefined {
  const relevant = beforeLastChange(statements, comments);
  for (const { up, down } of Object.values(DIRECTIVES)) {
    const marker = filledSectionOf(relevant, {
      begins: ({ text }) => down.test(text),
      ends: ({ text, standsAlone }) => standsAlone && up?.test(text) === true,
    });
    if (marker !== undefined) return marker;
  }
  return undoHeadingOf(relevant.filter(({ standsAlone }) => standsAlone));
}

/** Returns a comment between statements that is no tool's marker, but may be meant as one. */
export function doubtfulHeadingOf(
  statements: readonly ScriptStatement[],
  comments: readonly MigrationComment[],
): MigrationComment | undefined {
  return filledSectionOf(beforeLastChange(statements, comments), {
    begins: ({ text, statement, standsAlone }) =>
      standsAlone && statement > 0 && DOUBTFUL_HEADING.test(text),
    ends: ({ text }) => UP_HEADING.test(text),
  });
}

/**
 * These markers are ordinary words. So they count as a pair with SQL between them, or else only
 * bare, and not as the title of a note.
 */
function undoHeadingOf(comments: readonly MigrationComment[]): MigrationComment | undefined {
  const up = comments.find(({ text }) => UP_HEADING.test(text));
  const down = comments.find(({ text }) => DOWN_HEADING.test(text));
  if (down === undefined) return undefined;
  const isPair = up !== undefined && up.statement !== down.statement;
  if (isPair)
    return filledSectionOf(comments, {
      begins: ({ text }) => DOWN_HEADING.test(text),
      ends: ({ text }) => text === up.text,
    });
  return filledSectionOf(comments, {
    begins: ({ text }) => BARE_DOWN_HEADING.test(text),
    // A note is any text in the file's header, or an undo script that is itself a comment.
    ends: ({ text, statement }) => (statement === 0 ? /\w/.test(text) : text.endsWith(';')),
  });
}

/** Returns the first comment that begins a section, which does not end before the next SQL. */
function filledSectionOf(
  comments: readonly MigrationComment[],
  { begins, ends }: Readonly<Record<'begins' | 'ends', (comment: MigrationComment) => boolean>>,
): MigrationComment | undefined {
  let open: MigrationComment | undefined;
  for (const comment of comments) {
    if (open !== undefined && comment.statement > open.statement) break;
    if (begins(comment)) open = comment;
    else if (ends(comment)) open = undefined;
  }
  return open;
}

function beforeLastChange(
  statements: readonly ScriptStatement[],
  comments: readonly MigrationComment[],
): MigrationComment[] {
  const last = statements.findLastIndex(({ text }) => !NO_CHANGE.test(text));
  return comments.filter(({ statement }) => statement <= last);
}
