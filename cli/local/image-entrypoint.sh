#!/bin/sh
# Entry point of the container image. `docker run IMAGE start` starts a cluster; other `kvorum` commands work too.
# node, kvorum, sh, bash and absolute paths are executed unchanged.
case "$1" in
  node | kvorum | sh | bash | /*) ;;
  *) set -- kvorum "$@" ;;
esac

# Listen on all addresses: a published port is forwarded to the container's address, not to its localhost.
if [ "$1 $2" = 'kvorum start' ]; then
  export KVORUM_HOST="${KVORUM_HOST:-0.0.0.0}" KVORUM_DATA_DIR="${KVORUM_DATA_DIR:-/data}"
fi
# Restore into the directory that `start` uses.
if [ "$1 $2" = 'kvorum restore-cluster' ]; then
  export KVORUM_DATA_DIR="${KVORUM_DATA_DIR:-/data}"
fi
exec "$@"
