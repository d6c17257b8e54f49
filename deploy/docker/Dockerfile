# From the root of the repository: docker build -f deploy/docker/Dockerfile -t quorlite:local .
FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
COPY scripts/node scripts/node
RUN npm ci --ignore-scripts
COPY . .
# Keep only the built package, with its dependencies and the packages for NATS and OpenTelemetry.
RUN npm run build && node scripts/standalone.ts /build/package

FROM node:26-bookworm-slim
COPY --from=build /build/package /opt/quorlite
RUN ln -s /opt/quorlite/bin/quorlite.js /usr/local/bin/quorlite \
  && install -D -m 644 -t /usr/share/doc/quorlite /opt/quorlite/THIRD-PARTY-NOTICES \
  && install -d -o 1000 -g 1000 /data
# Use a numeric user id, because Kubernetes cannot enforce runAsNonRoot for a user name.
USER 1000:1000
# Store the data in a subdirectory, because the root of a volume may already contain lost+found.
ENV QUORLITE_DATA=/data/quorlite
VOLUME /data
EXPOSE 4001 4002
ENTRYPOINT ["quorlite"]
CMD ["serve"]
