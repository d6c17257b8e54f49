import type { HostReport, SharedOptions } from '../../base/pure/application-report.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Parts } from '../../cluster/control/parts.ts';

/** The parts of a node, and a way to ask another for its report. */
export type ComparingParts = Parts & {
  readonly reportOf: (id: NodeId) => Promise<HostReport | null>;
};

/**
 * Compares this node's options for the application with those of the active node, once a tenure.
 */
export class OptionComparison {
  /** A sentence for each option that differs. */
  differences: readonly string[] = [];
  readonly #parts: ComparingParts;
  readonly #own: SharedOptions;
  #comparedTenure = 0;

  constructor(parts: ComparingParts, own: SharedOptions) {
    this.#parts = parts;
    this.#own = own;
  }

  /** Never rejects. If the active node does not answer, the next call asks again. */
  async update(): Promise<void> {
    const { agent, logger, reportOf } = this.#parts;
    const { node, term: tenure } = agent.catalog.active;
    if (node === null || tenure === this.#comparedTenure) return;
    try {
      const theirs = (await reportOf(node))?.options ?? {};
      this.differences = Object.entries(this.#own)
        .filter(([flag, value]) => flag in theirs && theirs[flag] !== value)
        .map(
          ([flag, value]) =>
            `The nodes disagree on ${flag}: this node has ${value}, and the active node ${node} ` +
            `has ${theirs[flag]}. Give all nodes the same options`,
        );
      this.#comparedTenure = tenure;
    } catch (error) {
      logger.debug?.("Cannot compare the application's options", {
        node,
        reason: messageOf(error),
      });
    }
  }
}
