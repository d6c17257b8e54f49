import fs from 'node:fs';
import { join } from 'node:path';

import { startServer, untilLogged } from './programs.ts';
import type { Testbed } from './testbed.ts';

/** Mounts LiteFS with two replicas, and returns the primary's folder. It needs `fusermount3`. */
export async function mountLiteFs(
  stack: AsyncDisposableStack,
  testbed: Testbed,
  binary: string,
): Promise<string> {
  const machines = await testbed.connect(stack);
  const [primary] = machines;
  const port = testbed.nextPort();
  const url = `http://${primary.host}:${port}`;
  for (const [at, { host, directory, enter }] of machines.entries()) {
    const config = {
      fuse: { dir: join(directory, 'mount') },
      data: { dir: join(directory, 'data') },
      http: { addr: `${host}:${port}` },
      lease: { type: 'static', 'advertise-url': url, hostname: 'primary', candidate: at === 0 },
    };
    const file = join(directory, 'litefs.yml');
    fs.writeFileSync(file, JSON.stringify(config));
    const server = startServer(stack, [...enter, binary, 'mount', '-config', file]);
    await untilLogged(server, 'connected to cluster');
  }
  return join(primary.directory, 'mount');
}
