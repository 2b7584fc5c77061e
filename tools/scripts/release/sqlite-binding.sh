#!/bin/sh
# Compiles the SQLite binding for the target architecture of an image, cross-compiling if it differs from the
# host. The rest of the image is JavaScript, so no emulation is needed.
#   sqlite-binding.sh [amd64|arm64]
set -eu
native=$(dpkg --print-architecture)
target=${1:-$native}
package=node_modules/better-sqlite3
if [ "$target" = "$native" ]; then
  npm --prefix "$package" run build-release
  exec node -e "new (require('better-sqlite3'))(':memory:').close()"
fi
case $target in
  arm64) tools=aarch64-linux-gnu processor=arm64 machine=AArch64 ;;
  amd64) tools=x86_64-linux-gnu processor=x64 machine=X86-64 ;;
  *) echo "unsupported architecture: $target" >&2 && exit 1 ;;
esac
apt-get update -qq
apt-get install -qq --yes --no-install-recommends "g++-$(echo "$tools" | tr _ -)"
CC=$tools-gcc CXX=$tools-g++ npm --prefix "$package" run build-release -- --arch="$processor"
readelf --file-header "$package/build/Release/better_sqlite3.node" | grep "$machine"
