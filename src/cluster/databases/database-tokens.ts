/**
 * Binds signed tokens to one database. Its *identity* is the id of the cluster and its lineage. A
 * load or a restore keeps that, and no other database ever has it.
 *
 * A token's requests go through a gate that sees only that database under the name. So a request
 * that is retried while the name moves cannot reach the successor. A token without an identity
 * follows the name. Neither kind sees a database whose setting `signedTokens` is false.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { DatabaseRouter, type Names } from '../../database/requests/database-router.ts';
import type { Database } from '../../database/requests/database.ts';
import type { Named } from '../control/agent.ts';
import type { Parts } from '../control/parts.ts';
import type { TokenRegistry } from '../local/registry.ts';
import { cannotSign } from '../users/signed-tokens.ts';
import { ANY_IDENTITY, refusal } from '../users/token-claims.ts';
import { checkTokenOptions } from '../users/token-options.ts';
import type { Users } from '../users/users.ts';
import type { Management } from './member.ts';

/** Finds databases by name, with their whole records. */
export interface RecordNames extends Names {
  target(name: string): Named | undefined;
  lookUp(name: string): Promise<Named>;
}

/** Issues tokens for one database, and finds the database of a token. */
export class DatabaseTokens implements TokenRegistry {
  readonly #names: RecordNames;
  readonly #users: Users;
  readonly #management: Management;
  /** By the gate of a name, and by identity. Queued writes stay in order only with one gate. */
  readonly #gates = new WeakMap<Database, Map<string, Database>>();

  constructor(names: RecordNames, users: Users, management: Management) {
    this.#names = names;
    this.#users = users;
    this.#management = management;
  }

  async issue(name: string, given: object): Promise<string> {
    const options = checkTokenOptions(given);
    const { signed } = this.#users;
    if (signed === null) throw cannotSign('this node has no key');
    const parts = this.#management.entered();
    // Not this node's own view, in which the name may still belong to a predecessor.
    const named = await this.#names.lookUp(name);
    if (!acceptsTokens(named))
      throw new QuorliteError('invalid-request', `Cannot issue a token: ${noTokensText(name)}`);
    return signed.sign({ name, identity: identityOf(parts, named), ...options });
  }

  async find(name: string, identity: string): Promise<Database> {
    const names = this.#only(identity);
    if (names.target(name) === undefined) await names.lookUp(name);
    const ofName = this.#management.gateOf(name);
    const gates = this.#gates.get(ofName) ?? new Map<string, Database>();
    const gate = gates.get(identity) ?? new DatabaseRouter(name, names);
    gates.set(identity, gate);
    this.#gates.set(ofName, gates);
    return gate;
  }

  /** Returns the names as a token sees them. */
  #only(identity: string): Names {
    const names = this.#names;
    const parts = this.#management.entered();
    const isMeant = (named: Named): boolean =>
      identity === ANY_IDENTITY || identityOf(parts, named) === identity;
    return {
      ...names,
      target: (name) => {
        const named = names.target(name);
        return named && isMeant(named) && acceptsTokens(named) ? named : undefined;
      },
      lookUp: async (name) => {
        const named = await names.lookUp(name);
        if (!isMeant(named))
          throw refusal(`it was issued for another database named ${name}. Get a new one`);
        if (!acceptsTokens(named)) throw refusal(noTokensText(name));
        return named;
      },
    };
  }
}

function identityOf({ node }: Parts, { record }: Named): string {
  return `${node.opened.host.cluster}/${record.lineage}`;
}

function acceptsTokens({ record }: Named): boolean {
  return record.settings.signedTokens !== false;
}

function noTokensText(name: string): string {
  return (
    `${name} accepts no signed tokens. It may have the data of an earlier database whose name ` +
    'was reused. If their holders may see its data, change its setting "signedTokens" to true'
  );
}
