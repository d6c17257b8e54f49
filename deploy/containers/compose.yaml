# A web application and its worker on the replicated volume `shop`. See docs/protect/containers.md.
# shop-compose.service runs this project on one machine at a time, and restarts it. So the services
# need no `restart`.
services:
  web:
    image: localhost/shop:1
    ports: ['8000:8000']
    volumes: ['shop:/data']
    # Compose then stops the worker last, so it can finish the jobs of the last requests.
    depends_on: [worker]
  worker:
    image: localhost/shop:1
    command: [worker]
    volumes: ['shop:/data']

volumes:
  # Compose neither creates nor removes an external volume, and leaves its name as it is.
  shop:
    external: true
