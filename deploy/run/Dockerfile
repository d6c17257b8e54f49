# A node and its application in one image, for Compose and Kubernetes. See
# docs/reference/deploy.md.
FROM quorlite:local
# The node mounts the volume as root. `as-app` starts the application as another user.
USER 0:0
# Moving in and exporting need getfattr and setfattr for extended attributes and ACLs.
RUN apt-get update && apt-get install -y --no-install-recommends attr && rm -r /var/lib/apt/lists/*
COPY as-app /usr/local/bin/
# Install your application here.
COPY app /opt/app
WORKDIR /var/lib/app
ENV QUORLITE_DATA=/var/lib/app/node
ENV QUORLITE_VOLUME=/var/lib/app/files
ENV QUORLITE_HEALTH=http://127.0.0.1:3000/
ENV QUORLITE_PROXY=0.0.0.0:8080=127.0.0.1:3000
ENV QUORLITE_STOP_TIMEOUT=30s
EXPOSE 8080
CMD ["run", "--", "as-app", "/opt/app/start"]
