# One image for all programs: the worker (the default command), the operator, and the `kvorum` CLI.
#
#   docker build -t kvorum .
#   docker run --rm -p 127.0.0.1:7400-7404:7400-7404 kvorum start
#
# The image contains only the compiled sources, the used parts of their dependencies, and the SQLite binding. The build
# needs network access only to the npm registry.

FROM --platform=$BUILDPLATFORM docker.io/library/node:24-bookworm AS build
WORKDIR /app
ENV npm_config_nodedir=/usr/local npm_config_update_notifier=false
# Since Node.js 24.19, ObjectWrap removes a cleanup hook in its destructor. The garbage collector can run that destructor
# without an environment, which aborts the process. The SQLite binding does not need the hook, so it is compiled
# against headers without it.
RUN sed -i -E '/^ +(Add|Remove)CleanupHook\(\);$/d' /usr/local/include/node/node_object_wrap.h
COPY package.json package-lock.json .npmrc ./
COPY cli/package.json cli/
COPY client/package.json client/
RUN npm ci --ignore-scripts
COPY tools/scripts/release/sqlite-binding.sh tools/scripts/release/
ARG TARGETARCH
RUN tools/scripts/release/sqlite-binding.sh $TARGETARCH
COPY tsconfig.json tsconfig.base.json LICENSE ./
COPY core core
COPY platform platform
COPY backup backup
COPY node node
COPY operator operator
COPY ui ui
COPY client client
COPY cli cli
COPY tools/scripts/bootstrap tools/scripts/bootstrap
RUN node --input-type=module --eval "import { buildIfStale } from './tools/scripts/bootstrap/build.mjs'; \
    await buildIfStale('/app')" \
 && rm -r dist/client/dist
COPY tools/scripts/bundle-packages.mjs tools/scripts/package-bundle.mjs tools/scripts/
RUN node tools/scripts/bundle-packages.mjs

RUN mkdir /image \
 && cp -r --parents dist package.json node_modules/bindings node_modules/file-uri-to-path \
    node_modules/better-sqlite3/lib node_modules/better-sqlite3/package.json node_modules/better-sqlite3/LICENSE \
    node_modules/better-sqlite3/build/Release/better_sqlite3.node /image \
 && cp -r --parents ui/static node_modules/preact/LICENSE node_modules/preact/dist/preact.mjs \
    node_modules/preact/hooks/dist/hooks.mjs node_modules/preact/jsx-runtime/dist/jsxRuntime.mjs \
    node_modules/@preact/signals/LICENSE node_modules/@preact/signals/dist/signals.mjs \
    node_modules/@preact/signals-core/LICENSE node_modules/@preact/signals-core/dist/signals-core.mjs /image
# Verify that every program loads from the copied files.
WORKDIR /image
RUN for file in dist/packages/*.js; do node "$file" || exit 1; done \
 && node dist/node/main.js --help >/dev/null \
 && node dist/operator/main.js --help >/dev/null \
 && node dist/platform/default-signals.js \
 && node dist/backup/index.js \
 && node dist/cli/main.js --help >/dev/null \
 && node dist/cli/main.js start --help >/dev/null \
 && node --input-type=module --eval "import { loadStaticAssets } from './dist/platform/http/static-assets.js'; \
    import { dataBrowserAssets } from './dist/node/rest/routes/data-browser.js'; loadStaticAssets(dataBrowserAssets)" \
 && chmod +x dist/cli/main.js \
 && mkdir /data /programs && ln -s /app/dist/cli/main.js /programs/kvorum

# This stage has no RUN instruction, so it builds for any architecture without emulation.
FROM docker.io/library/node:24-bookworm-slim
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
COPY --from=build /image ./
COPY LICENSE ./
COPY --from=build /programs /usr/local/bin
COPY cli/local/image-entrypoint.sh /usr/local/bin/
# On Kubernetes, the worker's volume is mounted here.
COPY --from=build --chown=1000:1000 /data /data
# The operator upgrades the CRDs, because Helm installs them but never upgrades them.
COPY charts/kvorum/crds charts/kvorum/crds
# The user `node` of the base image, by number: Kubernetes can only check a number against runAsNonRoot.
USER 1000:1000
EXPOSE 8080
# There is no HEALTHCHECK: probe /livez, /readyz and /startupz over HTTP.
STOPSIGNAL SIGTERM
ENTRYPOINT ["image-entrypoint.sh"]
CMD ["node", "--heap-growing-percent=100", "dist/node/main.js"]
