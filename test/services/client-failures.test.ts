// Tier: service

import path from 'node:path';

import { callsInProcesses } from '../compat/failures/calls.ts';
import { testFailures } from '../compat/failures/table.ts';
import { run } from '../fault/isolated.ts';
import { LIBSQL_PYTHON } from './libsql-python.ts';

const SOURCES = path.join(import.meta.dirname, '../compat/failures');
const BLOCKING = path.join(SOURCES, '../clients/blocking-failures.mjs');

const PYTHON_CALLS = [
  'libsql: execute',
  'libsql: executemany',
  'libsql: executescript',
  'libsql: cursor script',
  'libsql: read',
  'SQLAlchemy: transaction',
  'SQLAlchemy: read',
];
const NODE_CALLS = [
  'TypeORM: transaction',
  'MikroORM: transaction',
  'embedded replica: execute',
  '@tursodatabase/sync: push',
];
const GO_CALLS = [
  'gorqlite: Write',
  'gorqlite: Request',
  'gorqlite: read',
  'libsql-client-go: Exec',
  'libsql-client-go: script',
  'libsql-client-go: transaction',
  'libsql-client-go: read',
  'libsql-client-go ws: Exec',
  'libsql-client-go ws: transaction',
  'libsql-client-go ws: read',
];

testFailures({
  file: import.meta.filename,
  name: "the Go clients, libSQL's Python clients, ORMs and replicas report each kind of failure",
  open: (ending, directory) => {
    const program = path.join(directory, 'calls');
    run('go', 'build', '-C', path.join(SOURCES, 'go'), '-buildvcs=false', '-o', program);
    return {
      ...callsInProcesses(ending, [LIBSQL_PYTHON, path.join(SOURCES, 'calls.py')], PYTHON_CALLS),
      ...callsInProcesses(ending, [program], GO_CALLS),
      ...callsInProcesses(ending, [process.execPath, BLOCKING, directory], NODE_CALLS),
    };
  },
  flaws: [
    'libsql-client-go ws: Exec, lost answer: stores twice',
    ...[
      'no permission',
      'statement timeout',
      'size limit',
      'request limit',
      'request timeout',
      'full disk',
      'lost leader',
      'no majority',
    ].map((fault) => `libsql: executescript, ${fault}: hides the failure` as const),
  ],
});
