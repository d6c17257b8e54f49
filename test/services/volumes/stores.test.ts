// Tier: service

// Stores that have no SQLite, each through its own client.

import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import { PORT, WORK } from './application.ts';
import { instanceTest } from './instance-trial.ts';
import { output, PLAIN, postgresql, redis, sqlClient } from './stores.ts';

/** Runs Python with an open channel `c`. */
function rabbit(url: string, code: string): Promise<string> {
  const address = `pika.ConnectionParameters('${new URL(url).hostname}', ${PORT})`;
  return output(
    '/usr/bin/python3',
    '-c',
    `import pika; c = pika.BlockingConnection(${address}).channel(); ${code}`,
  );
}

instanceTest(import.meta.filename, redis);

instanceTest(import.meta.filename, {
  ...PLAIN,
  // By default H2 answers before it writes, and syncs whenever its last client leaves.
  ...sqlClient('test;WRITE_DELAY=0;DB_CLOSE_DELAY=-1'),
  name: 'h2',
  command: `exec java -Dh2.bindAddress=127.0.0.1 -cp /usr/share/java/h2.jar org.h2.tools.Server \
    -pg -pgPort ${PORT} -baseDir ${WORK}/store -ifNotExists`,
});

instanceTest(import.meta.filename, postgresql);

instanceTest(import.meta.filename, {
  ...PLAIN,
  name: 'rabbitmq',
  flags: ['--hostname=broker'],
  env: {
    RABBITMQ_MNESIA_BASE: `${WORK}/store`,
    RABBITMQ_LOG_BASE: WORK,
    RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
    RABBITMQ_NODE_PORT: `${PORT}`,
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    ERL_EPMD_ADDRESS: '127.0.0.1',
  },
  command: `echo 127.0.0.1 localhost broker > hosts; mount --bind hosts /etc/hosts
    exec /usr/lib/rabbitmq/bin/rabbitmq-server`,
  health: async (url) => void (await rabbit(url, '')),
  async setUp(url) {
    await rabbit(url, "c.queue_declare('q', durable=True)");
    // RabbitMQ confirms a new queue up to two seconds before it writes the last record of that.
    await delay(5000);
  },
  actions: {
    async message(url, name) {
      const persistent = 'pika.BasicProperties(delivery_mode=2)';
      await rabbit(url, `c.confirm_delivery(); c.basic_publish('', 'q', '${name}', ${persistent})`);
      const list = "print(list(iter(lambda: c.basic_get('q')[2], None))); c.close()";
      return async (later) => assert.match(await rabbit(later, list), new RegExp(`'${name}'`));
    },
  },
});
