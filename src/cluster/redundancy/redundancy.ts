import { QuorliteError } from '../../base/pure/errors.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { RedundancyOptions, RedundancyReport } from '../../base/pure/redundancy.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import type { Parts } from '../control/parts.ts';
import { NAMED_MAX } from './advice.ts';
import { Gathering, type MemberAnswer } from './gathering.ts';
import type { OwnFacts } from './own-facts.ts';
import { copyProblemsOf } from './problems.ts';
import { redundancyReportOf } from './report.ts';
import { type ClusterFacts, statesOf, type Verdicts, verdictsOn } from './verdicts.ts';

/** A member that takes longer is silent. A connection without any data closes at the same time. */
const ANSWER_MS = 5000;

/** The pause between the reports that a node makes for its metrics and its problems. */
const WATCH_MS = 10_000;

/** Answers "what would we survive?" on one member. */
export class Redundancy {
  readonly #parts: Parts;
  readonly #gathering: Gathering;
  /** The last verdicts, of any round. They only save work. */
  #verdicts: Verdicts | null = null;
  #latest: RedundancyReport | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#gathering = new Gathering(parts);
    parts.scope.spawn(this.#watch());
  }

  /** What this node tells the others. */
  get own(): OwnFacts {
    return this.#gathering.own;
  }

  /** The last regular report, with few names. Null in the first seconds. */
  get latest(): RedundancyReport | null {
    return this.#latest;
  }

  /** Asks all members. The report covers what was acknowledged before the call. */
  async report(options: RedundancyOptions = {}): Promise<RedundancyReport> {
    const limits = this.#limitsOf(options);
    const first = await this.#firstRound(limits);
    const report = await this.#judge(first, limits);
    if (report.state === 'healthy') return report;
    // One member may have answered before a write, and another after it.
    const later = await this.#gathering.askAgain(first.earlier, limits.timeoutMs);
    return await this.#judgeLater(first, later, limits);
  }

  /** Returns a function that reports anew on what was acknowledged before this call. */
  async follow(options: RedundancyOptions): Promise<() => Promise<RedundancyReport>> {
    const limits = this.#limitsOf(options);
    let first = await this.#firstRound(limits);
    let later: readonly MemberAnswer[] | null = null;
    return async () => {
      if (later !== null) {
        const now = await this.#firstRound(limits);
        // A member that has returned may know of more.
        if (statesOf(now) !== statesOf(first)) first = now;
        later = now.later;
      }
      later = await this.#gathering.askAgain(later ?? first.later, limits.timeoutMs);
      return await this.#judgeLater(first, later, limits);
    };
  }

  async #firstRound({ timeoutMs }: ReportLimits): Promise<ClusterFacts> {
    const earlier = await this.#gathering.ask(timeoutMs);
    const groups = await this.#gathering.listed(earlier, timeoutMs);
    return { groups, earlier, later: earlier };
  }

  /** Leaves out the groups that were dropped meanwhile, whose copies the members are deleting. */
  async #judgeLater(
    { groups, earlier }: ClusterFacts,
    later: readonly MemberAnswer[],
    limits: ReportLimits,
  ): Promise<RedundancyReport> {
    const current = await this.#gathering.listed(later, limits.timeoutMs);
    const changed = current.changedSince(groups).filter((id) => groups.has(id));
    const remaining = groups.with(changed.map((id) => [id, current.get(id)]));
    return await this.#judge({ groups: remaining, earlier, later }, limits);
  }

  async #judge(facts: ClusterFacts, { limit }: ReportLimits): Promise<RedundancyReport> {
    const { scope } = this.#parts;
    const verdicts = await verdictsOn(facts, this.#verdicts, () => scope.sleep(0));
    scope.signal.throwIfAborted();
    this.#verdicts = verdicts;
    return redundancyReportOf(verdicts.all.values(), facts.later, limit);
  }

  #limitsOf({ limit, timeoutMs = Infinity }: RedundancyOptions): ReportLimits {
    if (limit !== undefined && !(Number.isInteger(limit) && limit >= 0))
      throw new QuorliteError('invalid-request', '"limit" must be a whole number, 0 or more');
    if (!(timeoutMs > 0))
      throw new QuorliteError('invalid-request', '"timeoutMs" must be a positive number');
    const mostMs = extendedMs(ANSWER_MS, this.#parts.node);
    return { limit: limit ?? Infinity, timeoutMs: Math.min(timeoutMs, mostMs) };
  }

  async #watch(): Promise<void> {
    const { agent, scope, logger } = this.#parts;
    for (await scope.sleep(WATCH_MS); !scope.isStopped; await scope.sleep(WATCH_MS)) {
      if (!agent.knowsUsers) continue;
      const report = await this.report({ limit: NAMED_MAX });
      this.#latest = report;
      const problems = copyProblemsOf(report);
      // A node without a majority may only be cut off, and then knows little.
      const isCutOff = problems.some(({ kind }) => kind === 'no-majority');
      problemsOf(logger).replace(this, isCutOff ? [] : problems);
    }
    problemsOf(logger).replace(this, []);
  }
}

interface ReportLimits {
  readonly limit: number;
  readonly timeoutMs: number;
}
