import { OVERLOAD_CLIENTS, type Workload } from './workload.ts';

/** The lowest acceptable ratio of quorlite's throughput to rqlite's, by number of clients. */
const RATIO_MIN: Readonly<Record<number, number>> = { 1: 2.2, 64: 4.5 };
const LARGE_TRANSACTION_RATIO_MIN = 7;

/** Parametrised inserts of one row, through the leader and through a follower. */
export const INSERTS: readonly Workload[] = (['leader', 'follower'] as const).flatMap((role) =>
  [1, 16, 64, OVERLOAD_CLIENTS].map((clients) => ({
    name: `insert/${role}/${clients}`,
    role,
    clients,
    operation: { kind: 'insert' },
    rqliteOperation: { kind: 'insert' },
    ratioMin: RATIO_MIN[clients] ?? null,
    quick: clients === 1 || clients === 64,
  })),
);

/** Transactions of many inserts in one request, through the leader. */
export const TRANSACTIONS: readonly Workload[] = [100, 1000].flatMap((rows) =>
  [1, 4].map((clients) => ({
    name: `tx/${rows}/${clients}`,
    role: 'leader',
    clients,
    operation: { kind: 'transaction', rows },
    rqliteOperation: { kind: 'transaction', rows },
    ratioMin: rows === 1000 && clients === 4 ? LARGE_TRANSACTION_RATIO_MIN : null,
    quick: rows === 1000 && clients === 4,
  })),
);
