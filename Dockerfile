# One image for all programs: the worker (the default command), the operator, and the `kvorum` CLI.
#
#   docker build -t kvorum .
#   docker run --rm -p 127.0.0.1:7400-7404:7400-7404 kvorum start
#
# The image contains only the compiled sources, the used parts of their dependencies, and the SQLite binding. The build
# needs network access only to the npm registry.

FROM --platform=$BUILDPLATFORM docker.io/library/node:26-bookworm AS build
WORKDIR /app
ENV npm_config_update_notifier=false
COPY package.json package-lock.json .npmrc ./
COPY cli/package.json cli/
COPY client/package.json client/
RUN npm ci --ignore-scripts
# .dockerignore selects the sources.
COPY . .
ARG TARGETARCH
RUN node tools/scripts/package-image.mjs /image/app $TARGETARCH \
 && mkdir /image/data /image/bin \
 && ln -s /app/dist/cli/main.js /image/bin/kvorum \
 && cp cli/local/image-entrypoint.sh /image/bin

# This stage has no RUN instruction, so it builds for any architecture without emulation.
FROM docker.io/library/node:26-bookworm-slim
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="kvorum" \
      org.opencontainers.image.description="A fault-tolerant distributed key-value store: worker and operator" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
WORKDIR /app
ENV NODE_ENV=production
# Programs run as PID 1, which ignores SIGTERM until it has a handler. This module installs one before they load.
ENV NODE_OPTIONS=--import=/app/dist/platform/default-signals.js
COPY --from=build /image/app ./
COPY --from=build /image/bin /usr/local/bin
# On Kubernetes, the worker's volume is mounted here.
COPY --from=build --chown=1000:1000 /image/data /data
# The user `node` of the base image, by number: Kubernetes can only check a number against runAsNonRoot.
USER 1000:1000
EXPOSE 8080
# There is no HEALTHCHECK: probe /livez, /readyz and /startupz over HTTP.
STOPSIGNAL SIGTERM
ENTRYPOINT ["image-entrypoint.sh"]
CMD ["node", "--heap-growing-percent=100", "dist/node/main.js"]
