#!/bin/sh
# Checks each configuration of the model exhaustively, then checks that each mutation is detected.
# Requires Spin and a C compiler. Usage: test/model/check.sh [CONFIGURATION...]
set -eu
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cp "$(dirname "$0")/reserved-epochs.pml" "$work"
cd "$work"
passed=0 failed=0
while read -r event mutation name; do
  case " ${*:-$event} " in *" $event "*) ;; *) continue ;; esac
  spin -DEVENT="$event" -DM="$mutation" -a reserved-epochs.pml
  cc -w -O"$((mutation == 0))" -DSAFETY -DNOREDUCE -DMEMLIM=3000 -o pan pan.c
  ./pan -E -n -w24 >out || true
  if grep -q 'assertion violated.*invalid array' out; then found=broken
  elif grep -q 'assertion violated' out; then found=violation
  elif grep -q 'not completed\|too small' out || ! grep -q 'errors: 0' out; then found=incomplete
  else found=safe; fi
  case "$mutation $found" in
    "0 safe" | [1-9]*violation) passed=$((passed + 1)) ;;
    *) failed=$((failed + 1)) && printf 'FAILED ' ;;
  esac
  echo "$event, $name: $found, $(awk '/states, stored/ {print $1}' out) states"
done <<LIST
REMOVAL 0 unmodified protocol
LOSS 0 unmodified protocol
RECOVERY 0 unmodified protocol
ROLLBACK 0 unmodified protocol
REMOVAL 1 one fence response suffices
REMOVAL 2 selection ignores the synced epoch
REMOVAL 3 a fenced follower accepts entries
REMOVAL 4 a new reservation is used with old voters
REMOVAL 5 a reserved epoch is used twice
REMOVAL 6 a change of voters uses a reserved epoch
REMOVAL 7 the leader serves before a majority is synced
REMOVAL 8 a change of voters serves without a commit
REMOVAL 9 recording an election overwrites a higher epoch
REMOVAL 10 a removed replica forgets its promise
REMOVAL 11 an election ignores a pending change of voters
LOSS 12 recording an election overwrites a reset
LOSS 13 the epoch of the loss ignores reserved epochs
LOSS 14 a reset partition uses a reserved epoch
RECOVERY 15 recovery ignores the promises
RECOVERY 16 recovery ignores reserved epochs that no worker has promised
ROLLBACK 17 epochs are reserved in an unconfirmed ring
LIST
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
