# A web application and its worker, which share SQLite files on one volume.
services:
  web:
    image: localhost/shop:1
    ports: ['127.0.0.1:18000:8000']
    volumes: ['shop:/data']
    # Compose then stops the worker last, so it can finish the jobs of the last requests.
    depends_on: [worker]
  worker:
    image: localhost/shop:1
    command: [worker]
    volumes: ['shop:/data']

volumes:
  shop:
    external: true
