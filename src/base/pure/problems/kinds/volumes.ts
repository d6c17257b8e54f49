/** The problems of volumes and their files. */
export const VOLUME_PROBLEMS = {} as const;
