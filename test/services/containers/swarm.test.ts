// Tier: service

import { engineTest } from './cluster.ts';
import { GITEA, needInstalled, POCKETBASE, SHOP } from './images.ts';
import { runTrial } from './trial.ts';

needInstalled('docker', 'huey', 'gitea', 'pocketbase');

const STATE = '{{.Status.State}} {{.ManagerStatus.Reachability}} {{.Description.Engine.Plugins}}';
const READY = `{ sleep 1
  docker node inspect -f '${STATE}' self | grep -q '^ready reachable .*quorlite'; }`;

/** `service update` fails if Swarm pauses the update. */
const MOVE = `for service in $(docker ps --format '{{.Label "com.docker.swarm.service.name"}}'); do
    for change in add rm; do
      docker service update --quiet --constraint-$change node.hostname!=$HOSTNAME $service
    done
  done`;

engineTest(
  {
    file: import.meta.filename,
    name: 'the stack loses nothing in a Swarm of three, and no volume has two writers',
    engine: 'docker',
    hasWitness: false,
    applications: [GITEA, POCKETBASE, SHOP],
  },
  async (cluster) => {
    const [first, ...others] = cluster.hosts;
    for (const host of cluster.hosts) {
      host.ship('quorlite-swarm.service');
      await host.sh('systemctl enable --now quorlite-swarm');
    }
    await first.sh(`docker swarm init --advertise-addr ${first.host}`);
    const token = await first.sh('docker swarm join-token --quiet manager');
    for (const host of others) await host.sh(`docker swarm join --token ${token} ${first.host}`);
    for (const host of cluster.hosts) await host.until(READY);
    first.ship('stack.yaml', '/srv');
    await first.sh('docker stack deploy --compose-file /srv/stack.yaml apps');
    await runTrial(cluster, {
      move: MOVE,
      drain: 'docker node update --availability drain $HOSTNAME',
      resume: 'docker node update --availability active $HOSTNAME',
      ready: READY,
    });
  },
);
