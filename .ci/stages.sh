# shellcheck shell=bash
# Runs the stages of .ci/run, and reports the result and time of each.

summary=()
status=0

# stage NAME COMMAND...: a failure does not stop later stages.
stage() {
  local name=$1 start=$SECONDS result=ok
  shift

  printf '\n== %s\n' "$name"
  "$@" || { result=FAILED; status=1; }
  summary+=("$(printf '%-7s %5d s  %s' "$result" $((SECONDS - start)) "$name")")
}

# skip NAME REASON
skip() {
  summary+=("skipped          $1: $2")
}

finish() {
  printf '\n== Stages\n'
  printf '%s\n' "${summary[@]}"
  printf 'total   %5d s\n' "$SECONDS"

  # The output of an early stage is thousands of lines up.
  if [ "$status" -ne 0 ]; then grep -sh . test-results/*/failures.txt; fi
  exit "$status"
}
