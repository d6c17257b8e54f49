/** The problems of databases, their history, archive, backups and sinks. */
export const DATA_PROBLEMS = {} as const;
