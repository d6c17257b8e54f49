import { OVERLOAD_CLIENTS, type Workload } from './workload.ts';

/** Parametrised inserts of one row, through the leader and through a follower. */
export const INSERTS: readonly Workload[] = (['leader', 'follower'] as const).flatMap((role) =>
  [1, 16, 64, OVERLOAD_CLIENTS].map((clients) => ({
    name: `insert/${role}/${clients}`,
    role,
    clients,
    operation: { kind: 'insert' },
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
    quick: rows === 1000 && clients === 4,
  })),
);
