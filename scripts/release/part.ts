import type { Inputs } from './inputs.ts';

/** The stages of a release, in their order. */
export const STAGES = ['first', 'second', 'soak'] as const;

/** One check, or an installation that checks need. An interrupted part starts again. */
export interface ReleasePart {
  /** The text before a slash names a group. */
  readonly name: string;
  /** An installation is a fact of one machine. It serves all stages, and has no stored result. */
  readonly stage: (typeof STAGES)[number] | 'installation';
  /**
   * For bash, in the repository. With the exit code 77, its last line says what is lacking. Its
   * first line is stored with the result, if it begins with `SEEDS_MARK`.
   */
  readonly command: string;
  /** Installations and builds. They run before this part, whatever result they have had before. */
  readonly needs: readonly ReleasePart[];
  readonly inputs: Inputs;
  /** Whether no other part may run beside it. */
  readonly isAlone: boolean;
}

/** Begins the line of a part's output that says which seeds it runs. */
export const SEEDS_MARK = 'seeds ';
