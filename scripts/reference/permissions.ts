import {
  BY_CONTENT,
  GRPC_METHODS,
  HRANA_SOCKET,
  HTTP_ROUTES,
  type Rights,
} from '../../src/server/common/declarations.ts';
import { tableOf } from './markdown.ts';

/** A request as the page names it, and its rights. */
type Declared = readonly [request: string, rights: Rights];

const INTRODUCTION = `# Permissions

These tables say what each request needs.
[Security](../guide/users.md#add-users) says how to grant it.

- \`all\` includes every other permission.
  On a database, it includes only \`query\`, \`execute\`, \`backup\` and \`load\`.
- *The database* is the one that the request names, or \`main\`. Permissions on the cluster count.
  So do rights on [some of its tables](security.md#rights-on-tables),
  unless the request needs *the whole database*.
- For a request on *the cluster*, no right on a database counts, whichever database it names.
- \`quorlite-volume-NAME\` and its forks have the plain files of a volume. To use or manage them,
  or to give a database such a name, you need \`all\` on the cluster.
`;

/** Returns docs/reference/permissions.md. */
export function permissionsPage(): string {
  const http = Object.entries(HTTP_ROUTES).map(([path, rights]): Declared => {
    return [`\`${rights.methods.join('/')} ${path}\``, rights];
  });
  const grpc = Object.entries(GRPC_METHODS).flatMap(([service, methods]) =>
    Object.entries<Rights>(methods).map(([method, rights]): Declared => {
      return [`\`${service}/${method}\``, rights];
    }),
  );
  return [
    INTRODUCTION,
    '## HTTP and Hrana\n',
    'A `*` stands for any text. `HEAD` needs the same as `GET`.\n',
    tableFor([...http, ['Hrana over WebSocket, after `hello`', HRANA_SOCKET]]),
    '## gRPC\n',
    'Reflection needs no permission.\n',
    tableFor(grpc),
    '## By content\n',
    'Some requests need more than their route, because of what they contain.\n',
    tableFor(Object.entries(BY_CONTENT)),
  ].join('\n');
}

/** Returns a table with one row for all requests that need the same. */
function tableFor(requests: readonly Declared[]): string {
  const rows = [...Map.groupBy(requests, ([, rights]) => needOf(rights))].map(([need, same]) => [
    need,
    same.map(([request]) => request).join(', '),
  ]);
  return tableOf(['needs', 'requests'], rows);
}

function needOf(rights: Rights): string {
  if (rights.on === 'nothing') return 'no login';
  if (rights.on === 'managed database') return '`databases` on the cluster';
  if (rights.on === 'volume') return '`all` on the cluster';
  const quoted = (permission: string): string => `\`${permission}\``;
  const permissions =
    'needs' in rights
      ? new Intl.ListFormat('en-GB').format(rights.needs.map(quoted))
      : rights.needsAny.map(quoted).join(' or ');
  return `${permissions} on the ${rights.on}`;
}
