const MISHAPS = [
  'restart',
  'silence',
  'absent keeper',
  'no room',
  'damage',
  'disk error',
  'silent spare',
  'short absence',
  'return',
  'leftovers',
  'drop',
  'gap',
  'blackout',
  'loads',
] as const;

/** A story of `mishaps.ts`. */
export type Mishap = (typeof MISHAPS)[number];

/** Returns the mishap of a seed of `--past`. Half of the seeds have none. */
export function mishapOf(seed: number): Mishap | null {
  return MISHAPS[(Math.floor(seed / 40) % (2 * MISHAPS.length)) - MISHAPS.length] ?? null;
}

/** Whether the `renewal` of a plan is a mishap. */
export function isMishap(renewal: string | undefined): renewal is Mishap {
  return MISHAPS.some((mishap) => mishap === renewal);
}
