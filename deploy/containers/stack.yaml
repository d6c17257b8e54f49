# Three applications for `docker stack deploy`, each on its own replicated volume. Put in your own
# images. See docs/reference/container-details.md.
version: '3.8'

# A volume is on one machine at a time, so the old task must end before the new one starts.
x-one-task: &one-task
  replicas: 1
  update_config: { order: stop-first }
  restart_policy: { condition: any, delay: 3s }
  # Other services reach the task by its name. For the routing mesh, remove this line and `mode: host`.
  endpoint_mode: dnsrr

services:
  gitea:
    image: localhost/gitea:1
    hostname: gitea
    ports: [{ published: 3000, target: 3000, mode: host }]
    volumes: ['gitea:/data']
    deploy: *one-task
  pocketbase:
    image: localhost/pocketbase:1
    hostname: pocketbase
    ports: [{ published: 8090, target: 8090, mode: host }]
    volumes: ['pocketbase:/data']
    deploy: *one-task
  shop:
    image: localhost/shop:1
    hostname: shop
    # Swarm cannot keep two services on one machine, so the web server and its worker share a
    # container. If either ends, or Docker stops the container, both get SIGTERM.
    command: [bash, -c, 'trap : TERM; web & worker & wait -n; kill $$(jobs -p); wait']
    ports: [{ published: 8000, target: 8000, mode: host }]
    volumes: ['shop:/data']
    deploy: *one-task

# Without `name`, Docker would put the stack's name in front. Do not use `external`: it names no
# driver, so a machine without the plugin would make an empty local volume.
volumes:
  gitea: { name: gitea, driver: quorlite }
  pocketbase: { name: pocketbase, driver: quorlite }
  shop: { name: shop, driver: quorlite }
