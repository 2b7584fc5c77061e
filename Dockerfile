# One image for all programs: the worker (the default command), the operator, and the command line `kvorum`.
#
#   docker build -t kvorum .
#   docker run --rm -p 127.0.0.1:7400-7404:7400-7404 kvorum start
#
# It holds only what runs: the compiled sources, what they use of their packages, and the SQLite binding. Building it
# needs nothing but the package registry.

FROM --platform=$BUILDPLATFORM node:24-bookworm AS build
WORKDIR /app
ENV npm_config_nodedir=/usr/local npm_config_update_notifier=false
# Since 24.19 the headers let each wrapped object register with the environment, and unregister in a destructor that the
# garbage collector also runs where there is no environment: the process would be aborted. Objects of the SQLite binding
# need no such registration, so the binding is compiled here, without it.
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
# Nothing that is needed was left behind.
WORKDIR /image
RUN for file in dist/packages/*.js; do node "$file" || exit 1; done \
 && node dist/node/main.js --help >/dev/null \
 && node dist/operator/main.js --help >/dev/null \
 && node dist/backup/index.js \
 && node dist/cli/main.js --help >/dev/null \
 && node dist/cli/main.js start --help >/dev/null \
 && node --input-type=module --eval "import { loadStaticAssets } from './dist/platform/http/static-assets.js'; \
    import { dataBrowser } from './dist/node/rest/routes/data-browser.js'; loadStaticAssets(dataBrowser)" \
 && mkdir dist/launcher && ln -s ../cli/local/test-restore.js dist/launcher/test-restore.js \
 && chmod +x dist/cli/main.js \
 && mkdir /data /programs && ln -s /app/dist/cli/main.js /programs/kvorum

# Nothing is run here: this part may be for another processor.
FROM node:24-bookworm-slim
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="kvorum" \
      org.opencontainers.image.description="A fault-tolerant distributed key-value store: worker and operator" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
WORKDIR /app
ENV NODE_ENV=production
COPY --from=build /image ./
COPY LICENSE ./
COPY --from=build /programs /usr/local/bin
COPY cli/local/image-entrypoint.sh /usr/local/bin/
# Kubernetes lays a worker's volume over it.
COPY --from=build --chown=1000:1000 /data /data
# The operator keeps the definition current, since Helm installs one but never upgrades it.
COPY charts/kvorum/crds charts/kvorum/crds
# The user `node` of the base image, by number: Kubernetes can only check a number against runAsNonRoot.
USER 1000:1000
EXPOSE 8080
# Both programs handle SIGTERM themselves, so they may be process 1. Whether they are well is asked over HTTP by whoever
# runs the image: /livez, /readyz and /startupz.
STOPSIGNAL SIGTERM
ENTRYPOINT ["image-entrypoint.sh"]
CMD ["node", "--max-semi-space-size=32", "--heap-growing-percent=200", "dist/node/main.js"]
