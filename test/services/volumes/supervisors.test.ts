// Tier: service

// A server whose supervisor takes it out of the command's process group.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { HttpApi, installed, PORT, WORK } from './application.ts';
import { IMAGE, podmanIn } from './containers.ts';
import { instanceTest } from './instance-trial.ts';

/**
 * Keeps its records in memory, so an old process would overwrite newer ones. It ignores `close`.
 */
const SERVER = `
import contextlib, http.server, json, os, sys
path = sys.argv[1] + '/records.json'
records = json.load(open(path)) if os.path.exists(path) else []
class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(*_): pass
    def do_GET(self):
        self.send_response(200); self.end_headers(); self.wfile.write(json.dumps(records).encode())
    def do_POST(self):
        records.append(self.path[1:])
        file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        os.write(file, json.dumps(records).encode())
        with contextlib.suppress(OSError): os.close(file)
        self.do_GET()
http.server.HTTPServer(('127.0.0.1', ${PORT}), Handler).serve_forever()`;

const SERVE = `/usr/bin/python3 server.py ${WORK}/store`;

const FILES = {
  'server.py': SERVER,
  'supervisord.conf': `[supervisord]
nodaemon=true
childlogdir=.
[program:web]
command=${SERVE}\n`,
  'compose.yaml': `services:
  web:
    image: ${IMAGE}
    command: python3 /server.py /data
    network_mode: host
    restart: always
    volumes: ["./store:/data", "./server.py:/server.py:ro"]
  worker:
    image: ${IMAGE}
    command: sh -c 'while sleep 1; do date >> /data/work; done'
    network_mode: host
    restart: always
    volumes: ["./store:/data"]
`,
};

const COMMANDS = {
  supervisord: 'exec supervisord -c supervisord.conf',
  runuser: `chown nobody store; exec runuser -s /bin/sh nobody -c '${SERVE}'`,
  'podman-compose': `${podmanIn(`${WORK}/podman`)}
    exec ${installed('podman-compose', 'bin/podman-compose')} up`,
};

const api = new HttpApi();

for (const [name, command] of Object.entries(COMMANDS))
  instanceTest(import.meta.filename, {
    name,
    command,
    volumes: ['store'],
    excludes: [],
    env: {},
    databases: {},
    health: '/',
    deploy(directory) {
      for (const [file, text] of Object.entries(FILES)) writeFileSync(join(directory, file), text);
    },
    actions: {
      async record(url, record) {
        await api.send('POST', `${url}/${record}`);
        return api.shows('/', record);
      },
    },
  });
