/** Measures one row on several sites, which take turns. */

import { medianOf, RATIO_ROUNDS, ratioText } from '../statistics.ts';
import type { Site } from './sites.ts';

/** What each client of a row repeats. It throws or rejects if it fails. */
export type RowAction = () => unknown;

/** A row on one site. */
export interface Contender {
  readonly site: Site;
  readonly action: RowAction;
}

/** How a row is run. */
export interface RowPlan {
  readonly row: string;
  readonly clients: number;
  readonly roundMs: number;
  readonly warmUpMs: number;
}

interface Sample {
  readonly rate: number;
  /** The CPU time of one operation, for each kind of process. */
  readonly cpuMs: ReadonlyMap<string, number>;
}

/** Returns the order of a round. Every other round runs backwards. */
export function inTurn<T>(items: readonly T[], round: number): readonly T[] {
  return round % 2 === 0 ? items : items.toReversed();
}

/** Prints a line of medians for each site, with its rate as a multiple of those before it. */
export async function compareSites(plan: RowPlan, contenders: readonly Contender[]): Promise<void> {
  for (const contender of contenders) await sample(contender, { ...plan, roundMs: plan.warmUpMs });
  const rounds: Sample[][] = [];
  while (rounds.length < RATIO_ROUNDS) {
    const round: Sample[] = [];
    for (const [at, contender] of inTurn([...contenders.entries()], rounds.length))
      round[at] = await sample(contender, plan);
    rounds.push(round);
  }
  const figure = (digits: number, read: (round: Sample[]) => number | undefined): string =>
    String(medianOf(rounds, read)?.toFixed(digits));
  for (const [at, { site }] of contenders.entries()) {
    const ratios = contenders.slice(0, at).map((other, otherAt) => {
      const ratio = ratioText(
        rounds.map((round) => Number(round[at]?.rate) / Number(round[otherAt]?.rate)),
      );
      return `, ${ratio} times ${other.site.name}`;
    });
    const times = Object.keys(cpuOf(site)).map(
      (kind) => `${kind} ${figure(2, (round) => round[at]?.cpuMs.get(kind))}`,
    );
    const rate = figure(0, (round) => round[at]?.rate);
    console.log(
      `${plan.row}, ${site.name}: ${rate}/s${ratios.join('')}; CPU ms: ${times.join(', ')}`,
    );
  }
}

async function sample({ site, action }: Contender, { clients, roundMs }: RowPlan): Promise<Sample> {
  const before = cpuOf(site);
  const beganAt = performance.now();
  let count = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() - beganAt < roundMs) {
      await action();
      count++;
    }
  };
  await Promise.all(Array.from({ length: clients }, repeat));
  const rate = (1000 * count) / (performance.now() - beganAt);
  const cpuMs = new Map<string, number>();
  for (const [kind, after] of Object.entries(cpuOf(site)))
    cpuMs.set(kind, (after - Number(before[kind])) / 1000 / count);
  return { rate, cpuMs };
}

function cpuOf(site: Site): Readonly<Record<string, number>> {
  const { user, system } = process.cpuUsage();
  return { client: user + system, ...site.cpu() };
}
