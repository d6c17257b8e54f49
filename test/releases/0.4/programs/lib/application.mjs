// An application that knows nothing of quorlite. `POST /PATH` runs a list of statements on the
// SQLite file at PATH, and answers with the rows of the last one.

import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { json } from 'node:stream/consumers';

const [host, port] = process.argv[2].split(':');
const databases = new Map();

createServer(async (request, response) => {
  try {
    const path = request.url.slice(1);
    const statements = await json(request);
    if (!databases.has(path)) databases.set(path, new DatabaseSync(path, { timeout: 60_000 }));
    const results = statements.map((sql) => databases.get(path).prepare(sql).all());
    response.end(JSON.stringify(results.at(-1).map((row) => Object.values(row))));
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen({ host, port: Number(port) });

process.on('SIGTERM', () => process.exit(0));
