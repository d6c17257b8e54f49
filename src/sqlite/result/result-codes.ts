/**
 * SQLite's result codes, one per line, starting with code 1. The first word of a line is the name
 * of the code. The other words name its extended codes.
 */
const NAMES = `
ERROR MISSING_COLLSEQ RETRY SNAPSHOT
INTERNAL
PERM
ABORT - ROLLBACK
BUSY RECOVERY SNAPSHOT TIMEOUT
LOCKED SHAREDCACHE VTAB
NOMEM
READONLY RECOVERY CANTLOCK ROLLBACK DBMOVED CANTINIT DIRECTORY
INTERRUPT
IOERR READ SHORT_READ WRITE FSYNC DIR_FSYNC TRUNCATE FSTAT UNLOCK RDLOCK DELETE BLOCKED NOMEM \
ACCESS CHECKRESERVEDLOCK LOCK CLOSE DIR_CLOSE SHMOPEN SHMSIZE SHMLOCK SHMMAP SEEK DELETE_NOENT \
MMAP GETTEMPPATH CONVPATH VNODE AUTH BEGIN_ATOMIC COMMIT_ATOMIC ROLLBACK_ATOMIC DATA CORRUPTFS
CORRUPT VTAB SEQUENCE INDEX
NOTFOUND
FULL
CANTOPEN NOTEMPDIR ISDIR FULLPATH CONVPATH DIRTYWAL SYMLINK
PROTOCOL
EMPTY
SCHEMA
TOOBIG
CONSTRAINT CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB \
ROWID PINNED DATATYPE
MISMATCH
MISUSE
NOLFS
AUTH USER
FORMAT
RANGE
NOTADB`
  .split('\n')
  .map((line) => line.split(' '));

/**
 * The general and the specific name of a SQLite result code; see
 * https://www.sqlite.org/rescode.html.
 */
export interface CodeNames {
  /** For example `SQLITE_CONSTRAINT`. */
  readonly primary: string;
  /** For example `SQLITE_CONSTRAINT_UNIQUE`. Equals `primary` if there is no extended name. */
  readonly extended: string;
}

/** Returns SQLite's names for the result code `code`. */
export function namesOfCode(code: number): CodeNames {
  const [name = 'ERROR', ...details] = NAMES[code & 0xff] ?? [];
  const primary = `SQLITE_${name}`;
  const detail = details[(code >> 8) - 1];
  return { primary, extended: detail === undefined ? primary : `${primary}_${detail}` };
}

/** Returns the result code that has the name `name`, or undefined. */
export function codeOfName(name: string): number | undefined {
  const [, primary, ...detail] = name.split('_');
  const at = NAMES.findIndex(([first]) => first === primary);
  const extension = detail.length === 0 ? 0 : (NAMES[at]?.indexOf(detail.join('_'), 1) ?? -1);
  return at < 0 || extension < 0 ? undefined : at + 256 * extension;
}
