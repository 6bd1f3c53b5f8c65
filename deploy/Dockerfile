# Build from the root of the repository:
#   docker build --file deploy/Dockerfile --tag ringlet .
# Run a member of a strict cluster, or omit --peers for a standalone node:
#   docker run --env RINGLET_REQUIREPASS --env RINGLET_CLUSTER_SECRET --volume ringlet:/data \
#     --network host ringlet serve --peers 10.0.0.1,10.0.0.2,10.0.0.3
# Before the first start, add --strict no --hash slot for an eventually consistent ring, or
# --members 4 --strict all to use four cores and up to 16 GiB.
# See docs/operations/deployment.md.
#
# To replace the image of Redis or Valkey instead (docs/operations/redis-image.md):
#   docker build --file deploy/Dockerfile --target redis --tag ringlet-redis .

FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc asconfig.json tsconfig.json LICENSE ./
COPY bin bin
COPY tools tools
COPY assembly assembly
COPY src src
# Packing builds the package. Its dependencies are the versions in the lock file.
RUN node tools/setup.mjs \
  && npm pack --silent \
  && tar -xzf ringlet-*.tgz \
  && npm prune --omit=dev --ignore-scripts \
  && mv node_modules package/

# Replaces the images of Redis and Valkey, with their commands, port, user and volume.
FROM node:26-bookworm-slim AS redis
# The user comes first, because Debian's package would give it another number.
RUN groupadd --system --gid 999 redis \
  && useradd --system --gid 999 --uid 999 redis \
  && groupadd --system --non-unique --gid 999 valkey \
  && useradd --system --non-unique --gid 999 --uid 999 valkey \
  && apt-get update \
  && apt-get install --yes --no-install-recommends busybox redis-tools \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/package /opt/ringlet
COPY deploy/redis-image/ /usr/local/bin/
# A new volume gets the mode of /data, so that every user of a container can write to it.
RUN cd /usr/local/bin \
  && chmod 755 docker-entrypoint.sh redis-server sh valkey-cli \
  && ln -sf /usr/local/bin/sh /bin/sh \
  && ln -s /usr/local/bin/sh /bin/ash \
  && ln -s /opt/ringlet/bin/ringlet.mjs ringlet \
  && ln -s /usr/bin/redis-cli /usr/bin/redis-benchmark . \
  && ln -s redis-server valkey-server \
  && ln -s redis-benchmark valkey-benchmark \
  && install -d -o 999 -g 999 -m 1777 /data
WORKDIR /data
VOLUME /data
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]

# The default target must be the last one.
FROM node:26-bookworm-slim
COPY --from=build /src/package /opt/ringlet
RUN ln -s /opt/ringlet/bin/ringlet.mjs /usr/local/bin/ringlet \
  && install -d -o 1000 -g 1000 /data
# The base image's user "node". Kubernetes needs a number to verify that the user is not root.
USER 1000:1000
WORKDIR /data
VOLUME /data
ENV RINGLET_BIND=0.0.0.0 \
  RINGLET_DATA=/data \
  RINGLET_STATS_LISTEN=127.0.0.1:22222
# Redis clients, and other members. RINGLET_MEMBERS adds ports from 8202 and 8302 upwards.
EXPOSE 8102 8101
# A node opens its ports after it has loaded its data, which can take minutes.
HEALTHCHECK --interval=10s --timeout=5s --start-period=10m \
  CMD ["node", "-e", "fetch('http://' + process.env.RINGLET_STATS_LISTEN + '/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["ringlet"]
CMD ["serve"]
