# A web application and its worker on the replicated volume `shop`. See docs/containers.md.
# shop-compose.service runs this project on one machine at a time, and restarts it. So the services
# need no `restart`.
services:
  web:
    image: localhost/shop:1
    ports: ['8000:8000']
    volumes: ['data:/data']
  worker:
    image: localhost/shop:1
    command: [worker]
    volumes: ['data:/data']

volumes:
  data:
    # Without a name, Compose would ask for `shop_data`.
    name: shop
    driver: quorlite
