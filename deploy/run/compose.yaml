# An application with three nodes on one machine. See docs/reference/deploy.md.
name: app

x-environment: &environment
  QUORLITE_HTTP: 0.0.0.0:4001
  QUORLITE_PEER: 0.0.0.0:4002
  QUORLITE_JOIN: n1:4002,n2:4002,n3:4002
  QUORLITE_BOOTSTRAP_EXPECT: '3'
  QUORLITE_AUTH: /run/secrets/users
  # The secret is in a file for root, because the application gets these variables too.
  QUORLITE_CONFIG: /run/secrets/secret

x-node: &node
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 90s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  cap_add: [SYS_ADMIN, SETUID, SETGID, KILL, CHOWN, DAC_OVERRIDE, FOWNER]
  devices: [/dev/fuse]
  # Docker's own AppArmor profile forbids all mounts.
  security_opt: ['apparmor:unconfined', 'no-new-privileges:true']
  secrets: [users, secret]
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
    ports: ['127.0.0.1:8081:8080']
    volumes: ['n1:/var/lib/app']
  n2:
    <<: *node
    environment:
      <<: *environment
      QUORLITE_ID: n2
      QUORLITE_HTTP_ADVERTISE: n2:4001
      QUORLITE_PEER_ADVERTISE: n2:4002
    ports: ['127.0.0.1:8082:8080']
    volumes: ['n2:/var/lib/app']
  n3:
    <<: *node
    environment:
      <<: *environment
      QUORLITE_ID: n3
      QUORLITE_HTTP_ADVERTISE: n3:4001
      QUORLITE_PEER_ADVERTISE: n3:4002
    ports: ['127.0.0.1:8083:8080']
    volumes: ['n3:/var/lib/app']

volumes: { n1: {}, n2: {}, n3: {} }

secrets:
  users: { file: users.json }
  secret: { file: secret.toml }
