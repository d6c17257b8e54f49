import { QuorliteError } from '../../../base/pure/errors.ts';
import { type Column, keyColumns } from './columns.ts';
import { KINDS, type SchemaObject } from './objects.ts';

/** A column in the cluster's schema, with an id that is the same on all nodes. */
export interface SharedColumn extends Column {
  /** The column's id. It survives a rename, and is never reused within the table. */
  readonly id: number;
  /**
   * The value that this column has in rows that are older than the column. The string is the
   * value's binary encoding, in hexadecimal.
   */
  readonly absent: string;
}

/**
 * One version of the definition of a schema object, such as a table or an index. The cluster stores
 * its schema as an append-only list of these revisions.
 */
export interface Revision extends SchemaObject {
  /** The position in the list of revisions, starting at 1. */
  readonly number: number;
  /** The id of the object: the number of its first revision. */
  readonly object: number;
  readonly columns: readonly SharedColumn[];
  /** The node that made the change. Release 0.2 does not say. */
  readonly by?: string;
  /** The tenure in which the change was made, if only one node writes. */
  readonly tenure?: number;
}

/** The newest revision of each object, by its id. */
export function latestOf(revisions: readonly Revision[]): ReadonlyMap<number, Revision> {
  return new Map(revisions.map((revision) => [revision.object, revision]));
}

/**
 * Describes a table's primary key as a string. Two keys are compatible if their strings are equal.
 * Returns an empty string if the table has no primary key.
 */
export function keySignature(columns: readonly SharedColumn[]): string {
  return keyColumns(columns)
    .map(({ id, collation, affinity }) => `${id} ${collation} ${affinity}`)
    .join();
}

/**
 * The format version of the data that sidecars store in the cluster. Other versions are rejected.
 */
const FORMAT = 1;

/** Matches the SQL allowed in the replicated schema. Other SQL, such as ATTACH, is rejected. */
const DEFINITION =
  /^CREATE (?:(?:VIRTUAL )?TABLE|(?:UNIQUE )?INDEX|VIEW|TRIGGER) |^PRAGMA user_version = -?\d+$/;

/** Encodes a revision as JSON. Fields can be added later, because readers ignore unknown ones. */
export function encodeRevision(revision: Revision): string {
  return JSON.stringify({ format: FORMAT, ...revision });
}

/**
 * Decodes a revision from JSON.
 *
 * @throws {QuorliteError} `wrong-version` if its format is unknown; `corrupt` if it is invalid
 */
export function decodeRevision(text: string): Revision {
  const { format, ...revision } = JSON.parse(text) as Revision & { readonly format: number };
  const start = `Cannot read revision ${revision.number} of the schema`;
  if (format !== FORMAT)
    throw new QuorliteError('wrong-version', `${start}: it needs a newer version of quorlite`);
  if (!KINDS.includes(revision.kind) || (revision.sql !== null && !DEFINITION.test(revision.sql)))
    throw new QuorliteError('corrupt', `${start}: it is malformed`);
  return revision;
}
