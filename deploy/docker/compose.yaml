# Three nodes on one machine. See docs/reference/deploy.md.
name: quorlite

x-environment: &environment
  QUORLITE_HTTP: 0.0.0.0:4001
  QUORLITE_PEER: 0.0.0.0:4002
  QUORLITE_JOIN: n1:4002,n2:4002,n3:4002
  QUORLITE_BOOTSTRAP_EXPECT: '3'
  QUORLITE_AUTH: /run/secrets/users
  QUORLITE_CLUSTER_SECRET: ${QUORLITE_CLUSTER_SECRET:?set it in .env, see docs/reference/deploy.md}

x-node: &node
  build: { context: ../.., dockerfile: deploy/docker/Dockerfile }
  init: true
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  secrets: [users]
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - fetch('http://127.0.0.1:4001/readyz').then(({ ok }) => process.exit(Number(!ok)))
    interval: 10s
    start_period: 60s

services:
  n1:
    <<: *node
    environment:
      <<: *environment
      QUORLITE_ID: n1
      QUORLITE_HTTP_ADVERTISE: n1:4001
      QUORLITE_PEER_ADVERTISE: n1:4002
    ports: ['127.0.0.1:4001:4001']
    volumes: ['n1:/data']
  n2:
    <<: *node
    environment:
      <<: *environment
      QUORLITE_ID: n2
      QUORLITE_HTTP_ADVERTISE: n2:4001
      QUORLITE_PEER_ADVERTISE: n2:4002
    ports: ['127.0.0.1:4003:4001']
    volumes: ['n2:/data']
  n3:
    <<: *node
    environment:
      <<: *environment
      QUORLITE_ID: n3
      QUORLITE_HTTP_ADVERTISE: n3:4001
      QUORLITE_PEER_ADVERTISE: n3:4002
    ports: ['127.0.0.1:4005:4001']
    volumes: ['n3:/data']

volumes: { n1: {}, n2: {}, n3: {} }

secrets:
  users: { file: users.json }
