/** The problems of members, majorities and copies. */
export const CLUSTER_PROBLEMS = {} as const;
