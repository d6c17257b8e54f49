# A web application with MariaDB, Redis and a server for downloads, on three replicated volumes.
# shop-compose.service runs this project on one machine at a time, and restarts it. So the services
# must have no `restart`. See docs/guide/containers.md.
services:
  web:
    image: localhost/shop:1
    # A lock that names another host can look alive after a failover.
    hostname: web
    # Only on loopback: a client that bypasses the unit's proxy can lose a confirmed write.
    ports: ['127.0.0.1:18000:8000']
    volumes: ['shop-files:/data']
    environment:
      DB_PASSWORD: ${DB_PASSWORD:?set it in .env}
    depends_on: [db, redis]
  downloads:
    image: localhost/shop:1
    hostname: downloads
    command: [downloads]
    ports: ['127.0.0.1:18001:8000']
    volumes: ['shop-files:/data:ro']
  db:
    image: mariadb:10.11
    hostname: db
    # Mount at the exact path of the image's VOLUME. Below a mounted parent, that path stays local.
    volumes: ['shop-db:/var/lib/mysql']
    environment:
      MARIADB_DATABASE: shop
      MARIADB_USER: shop
      MARIADB_PASSWORD: ${DB_PASSWORD:?set it in .env}
      MARIADB_RANDOM_ROOT_PASSWORD: 'yes'
  redis:
    image: redis:7.0
    hostname: redis
    # By default, Redis has its recent changes only in memory. With `appendfsync everysec`, it
    # answers before it writes while a sync is slow. The proxy makes syncs unnecessary.
    command: [redis-server, --appendonly, 'yes', --appendfsync, 'no']
    volumes: ['shop-redis:/data']

# Compose neither creates nor removes an external volume, and leaves its name as it is.
volumes:
  shop-db: { external: true }
  shop-files: { external: true }
  shop-redis: { external: true }
