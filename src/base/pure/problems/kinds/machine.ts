/** The problems of a node's disk, clock, credentials and identity. */
export const MACHINE_PROBLEMS = {} as const;
