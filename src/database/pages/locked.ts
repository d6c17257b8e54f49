/** The message of a lock that another client has not released in time. It is SQLite's. */
export const LOCKED = 'database is locked';
