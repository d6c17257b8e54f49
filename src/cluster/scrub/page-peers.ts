/** Carries intact pages between nodes. */

import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers, refuseIfSick } from '../control/peers.ts';
import { recordIn, sourcesOf } from '../past/history-nodes.ts';
import { PageFiles, RUN_PAGES } from './page-files.ts';

/** Asks for some pages of one run, or for none. */
export interface PagesQuestion {
  readonly group: GroupId;
  readonly pages: readonly number[];
}

/** Those of the pages that a node has intact. */
export interface PagesAnswer {
  /** Its checkpoint; 0 before the first. Null if it has no copy, or no intact `main.state`. */
  readonly index: Index | null;
  readonly pages: ReadonlyMap<number, Uint8Array>;
}

/** Both ends of the question for pages. Neither wakes a database. */
export class PagePeers {
  readonly #parts: Parts;
  readonly #peers: Peers<PagesQuestion>;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.intactPages, (question) =>
      this.#answer(question).then(encodePagesAnswer),
    );
  }

  /** Returns the other nodes that may have the pages of a group. */
  holdersOf(group: GroupId): NodeId[] {
    const { agent, node } = this.#parts;
    const record = group === CLUSTER_GROUP ? null : recordIn(agent.catalog, group);
    const members = record === null ? node.members : sourcesOf(record, node.members);
    return members.map(({ id }) => id).filter((id) => id !== node.id);
  }

  /** Returns null if the node cannot answer now. */
  ask(to: NodeId, question: PagesQuestion): Promise<PagesAnswer | null> {
    return this.#peers
      .ask(to, question, { timeoutMs: STEP_MS })
      .then(decodePagesAnswer, this.#parts.scope.tolerate(isOperational));
  }

  async #answer({ group, pages }: PagesQuestion): Promise<PagesAnswer> {
    const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
    if (!isCount(group) || pages.length > RUN_PAGES || !pages.every((page) => isCount(page - 1)))
      throw new QuorliteError('invalid-request', 'Malformed request for pages');
    refuseIfSick(this.#parts.node);
    const files = new PageFiles(this.#parts, group);
    const state = await files.findState();
    if (state.kind !== 'intact') {
      const hasCopy = files.custody.kind !== 'none' && state.kind !== 'damaged';
      return { index: hasCopy ? 0 : null, pages: new Map() };
    }
    const [first = 1] = pages;
    const { intact } = files.readRun(state, Math.floor((first - 1) / RUN_PAGES));
    const asked = [...intact].filter(([page]) => pages.includes(page));
    const copies = new Map(asked.map(([page, bytes]) => [page, bytes.slice()]));
    return { index: state.mark.index, pages: copies };
  }
}

/** Encodes an answer. */
export function encodePagesAnswer({ index, pages }: PagesAnswer): Uint8Array {
  const writer = new ByteWriter(16 + pages.size * (4 + PAGE_BYTES));
  writer.varint(index === null ? 0 : index + 1);
  for (const [page, bytes] of pages) writer.u32(page).raw(bytes);
  return writer.view();
}

function decodePagesAnswer(body: Uint8Array): PagesAnswer | null {
  const reader = new ByteReader(body);
  const index = reader.varint() - 1;
  const pages = new Map<number, Uint8Array>();
  while (reader.left > 0 && !reader.failed) pages.set(reader.u32(), reader.raw(PAGE_BYTES));
  return reader.failed ? null : { index: index < 0 ? null : index, pages };
}
