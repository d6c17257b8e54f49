/** One run of a story, with one deliberate bug or none. */
export interface Trial {
  /** The name of a story, or for a bug also the path of a unit test. */
  readonly story: string;
  readonly seed: number;
  readonly bug: string | null;
}

/** How a trial has ended. */
export interface Outcome {
  /** The first broken promise, or null if all have held. */
  readonly failure: string | null;
  /** How often each event has happened. A unit test counts none. */
  readonly counts: Readonly<Record<string, number>>;
}

/** Whether a bug's `story` is the path of a unit test. */
export function isUnitTest(story: string): boolean {
  return story.endsWith('.test.ts');
}

/** Returns the options of `npm run sim:cluster` that repeat a trial without its bug. */
export function optionsOf({ story, seed }: Pick<Trial, 'story' | 'seed'>): string {
  return `--story ${story} --seed ${seed}`;
}
