/**
 * Followers apply bytes, so they accept a schema that they cannot run, and fail only when they read
 * or lead. Each node therefore announces its functions and modules, and the leader refuses such a
 * schema. An announcement has the plain names of what is built in, and `user:name` for the rest.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import { foldName } from '../../base/pure/text.ts';
import type { Member } from '../../replication/raft/config.ts';
import { libraryNames } from '../../sqlite/functions/library.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { schemaNeeds } from '../../sqlite/text/needs.ts';

/** The modules for CREATE VIRTUAL TABLE in SQLite's build. */
export const MODULES: readonly string[] = ['dbstat', 'fts5', 'fts5vocab', 'rtree', 'rtree_i32'];

/** A leader of release 0.7 refuses `soundex` in a schema unless all members announce this. */
const SQLITE_SOUNDEX = 'soundex@0.4';

const USER = 'user:';

/** Stands for user functions that are not known. They are assumed to be the same as our own. */
const ANY_USER = `${USER}*`;

/** Half of what a handshake can hold. */
const BYTES_MAX = 8192;

/** Returns what a node announces if its module of functions exports `userFunctions`. */
export function abilitiesOf(userFunctions: readonly string[]): readonly string[] {
  const names = userFunctions.map(foldName);
  const builtIn = [...MODULES, ...libraryNames().filter((name) => !names.includes(name))];
  const own = names.map((name) => USER + name);
  return [
    ...builtIn,
    SQLITE_SOUNDEX,
    ...(Buffer.byteLength(own.join()) > BYTES_MAX ? [ANY_USER] : own),
  ];
}

/** The cluster as this node knows it. */
export interface Announcements {
  readonly abilities: readonly string[];
  readonly config: { readonly members: readonly Pick<Member, 'id' | 'incarnation'>[] };
  /** Returns null for a node that is not to be compared. */
  abilitiesOf(incarnation: Incarnation): readonly string[] | null;
}

/** Compares the abilities of this node with those of the other members. */
export class Abilities {
  readonly #host: Announcements;
  /** What a node lacks, by its announcement. It is computed once, because every write asks. */
  readonly #lacking = new WeakMap<readonly string[], readonly string[]>();

  constructor(host: Announcements) {
    this.#host = host;
  }

  /** Returns an error if `work` changes the schema so that a member could not run it. */
  refusalOf({ statements }: Pick<Work, 'statements'>): QuorliteError | null {
    for (const { id, incarnation } of this.#host.config.members) {
      const abilities = this.#host.abilitiesOf(incarnation);
      if (abilities === null) continue;
      const lacking = this.#lackedBy(abilities);
      if (lacking.length === 0) continue;
      for (const { sql } of statements) {
        const needs = schemaNeeds(sql);
        const found = lacking.find((name) => needs.has(name.replace(USER, '')));
        if (found !== undefined) return refusal(id, found);
      }
    }
    return null;
  }

  #lackedBy(announced: readonly string[]): readonly string[] {
    const known = this.#lacking.get(announced);
    if (known !== undefined) return known;
    const has = new Set(announced);
    const lacking = this.#host.abilities.filter(
      (name) =>
        !has.has(name) && name !== ANY_USER && !(name.startsWith(USER) && has.has(ANY_USER)),
    );
    this.#lacking.set(announced, lacking);
    return lacking;
  }
}

function refusal(node: NodeId, name: string): QuorliteError {
  const [what, remedy] = name.startsWith(USER)
    ? [
        `the user-defined function ${name.slice(USER.length)}`,
        'Restart it with the same functions file',
      ]
    : [`the built-in ${name}`, 'Upgrade it, and give all nodes the same functions file'];
  const message = `Cannot change the schema: node ${node} lacks ${what}. ${remedy}`;
  return new QuorliteError('invalid-request', message);
}
