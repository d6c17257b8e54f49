/** Collects the facts of all members. It needs no majority, and wakes no group. */

import type { GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { RedundancyNode } from '../../base/pure/redundancy.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { SortedMap } from '../catalog/sorted-map.ts';
import type { Parts } from '../control/parts.ts';
import { Peers } from '../control/peers.ts';
import { type CopyFacts, hasAnswered } from './facts.ts';
import { GroupLister, type ListedGroups, replaceListed } from './listed-groups.ts';
import {
  type CopiesQuestion,
  decodeListing,
  decodePage,
  encodeListing,
  encodePage,
  type FactsCursor,
  type FactsPage,
  type NodeFacts,
} from './messages.ts';
import { OwnFacts } from './own-facts.ts';

/** All that a member has said. If it did not answer, this is from an earlier time. */
export interface MemberAnswer {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly isWitness: boolean;
  readonly state: RedundancyNode['state'];
  readonly cursor: FactsCursor | null;
  readonly node: NodeFacts | null;
  readonly copies: SortedMap<GroupId, CopyFacts>;
}

const NOTHING_KNOWN = { cursor: null, node: null, copies: new SortedMap<GroupId, CopyFacts>() };

/** Asks the members, answers them, and remembers what each has said last. */
export class Gathering {
  readonly own: OwnFacts;
  readonly #parts: Parts;
  readonly #peers: Peers<CopiesQuestion>;
  readonly #lister = new GroupLister();
  readonly #known = new Map<Incarnation, MemberAnswer>();
  /** The listing of another node, while this node's catalog is older. */
  #fetched: { readonly index: Index; readonly groups: ListedGroups } | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.own = new OwnFacts(parts);
    this.#peers = new Peers(parts.node, TOPIC.copies, (question) =>
      Promise.resolve(this.#answer(question)),
    );
  }

  /** Asks each member. */
  ask(timeoutMs: number): Promise<MemberAnswer[]> {
    const { members } = this.#parts.node;
    for (const known of this.#known.keys())
      if (!members.some(({ incarnation }) => incarnation === known)) this.#known.delete(known);
    const asked = members.map(({ id, incarnation, role }) => {
      const isWitness = role === 'witness';
      const first = { id, incarnation, isWitness, state: 'silent', ...NOTHING_KNOWN } as const;
      return this.#update(this.#known.get(incarnation) ?? first, timeoutMs);
    });
    return Promise.all(asked);
  }

  /** Asks those again that have answered. */
  askAgain(answers: readonly MemberAnswer[], timeoutMs: number): Promise<MemberAnswer[]> {
    return Promise.all(
      answers.map(async (one) => (hasAnswered(one) ? await this.#update(one, timeoutMs) : one)),
    );
  }

  /** Lists the groups of the newest catalog that one of the members had when it answered. */
  async listed(answers: readonly MemberAnswer[], timeoutMs: number): Promise<ListedGroups> {
    const { agent, scope } = this.#parts;
    const indexOf = ({ node }: MemberAnswer): Index => node?.catalogIndex ?? 0;
    const [newest] = answers.filter(hasAnswered).sort((a, b) => indexOf(b) - indexOf(a));
    if (newest !== undefined && indexOf(newest) > Math.max(agent.index, this.#fetchedIndex))
      await this.#fetchListing(newest.id, timeoutMs).catch(scope.tolerate(isOperational));
    if (this.#fetchedIndex <= agent.index) this.#fetched = null;
    return this.#fetched?.groups ?? this.#ownGroups();
  }

  get #fetchedIndex(): Index {
    return this.#fetched?.index ?? 0;
  }

  async #fetchListing(from: NodeId, timeoutMs: number): Promise<void> {
    const bytes = await this.#peers.ask(from, { kind: 'listing' }, { timeoutMs });
    const { index, groups } = decodeListing(bytes);
    if (index > this.#fetchedIndex)
      this.#fetched = { index, groups: replaceListed(this.#ownGroups(), groups) };
  }

  #ownGroups(): ListedGroups {
    const { agent, node } = this.#parts;
    return this.#lister.list(agent.catalog, node.host.config);
  }

  #answer(question: CopiesQuestion): Uint8Array {
    if (question.kind === 'facts')
      return encodePage(this.own.page(question.cursor, question.continues));
    const groups = [...this.#ownGroups().values()];
    return encodeListing({ index: this.#parts.agent.index, groups });
  }

  async #update(before: MemberAnswer, timeoutMs: number): Promise<MemberAnswer> {
    let answer = before;
    try {
      for (let continues = false; ; continues = true) {
        const page = await this.#pageOf(answer, continues, timeoutMs);
        answer = withPage(answer, page);
        if (page.cursor.revision === page.newest) break;
      }
    } catch (error) {
      this.#parts.scope.expect(error, isOperational);
      answer = { ...answer, state: 'silent' };
    }
    this.#known.set(answer.incarnation, answer);
    return answer;
  }

  async #pageOf(member: MemberAnswer, continues: boolean, timeoutMs: number): Promise<FactsPage> {
    const { id, incarnation, cursor } = member;
    if (incarnation === this.#parts.node.incarnation) return this.own.page(cursor, continues);
    const question = { kind: 'facts', cursor, continues } as const;
    return decodePage(await this.#peers.ask(id, question, { timeoutMs }));
  }
}

function withPage(answer: MemberAnswer, { cursor, node, copies }: FactsPage): MemberAnswer {
  const known = cursor.series === answer.cursor?.series ? answer.copies : NOTHING_KNOWN.copies;
  const changes = copies.map(([group, copy]) => [group, copy ?? undefined] as const);
  return { ...answer, state: stateOf(node), cursor, node, copies: known.with(changes) };
}

/** A node that has yet to read its catalog has not registered the groups on its disk. */
function stateOf({ isStarting, isSick }: NodeFacts): MemberAnswer['state'] {
  if (isStarting) return 'silent';
  return isSick ? 'sick' : 'up';
}
