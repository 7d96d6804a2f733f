// Tests the outer sandbox with a bubblewrap that refuses what old releases and AppArmor refuse.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { requires } from "../../../lab/requires.ts";

const skip = requires("namespaces", { "/usr/bin/bwrap": "bubblewrap" });
const MODULE = fileURLToPath(new URL("../../../../runtime/plugin-host/sandbox/bubblewrap.ts", import.meta.url));

const RUN_IN_SANDBOX = `
const { bubblewrapFor } = await import(${JSON.stringify(MODULE)});
const { execFileSync } = await import("node:child_process");
const { command, problem } = await bubblewrapFor("/bin/bash", 65534);
const script = "echo $UID; test -e /etc/passwd || echo confined";
process.stdout.write(problem ?? execFileSync(command[0], [...command.slice(1), "-c", script], { env: {} }));`;

/** Runs a probe in the sandbox while bubblewrap refuses the options that match this shell pattern. */
function outputWhenRefusing(options) {
  const wrapper = `#!/bin/sh\nfor word; do case $word in ${options}) echo refused >&2; exit 1;; esac; done; exec /mnt/bwrap "$@"`;
  const script = `mount -t tmpfs -o mode=755 lab /mnt; cp /usr/bin/bwrap /mnt
    echo "$0" >/mnt/wrapper; chmod 755 /mnt/*; mount --bind /mnt/wrapper /usr/bin/bwrap; exec "$@"`;
  const node = [process.execPath, "--import", "tsx", "--input-type=module", "--eval", RUN_IN_SANDBOX];
  return execFileSync("unshare", ["--mount", "sh", "-ec", script, wrapper, ...node], { encoding: "utf8" });
}

test("it works without the options that release 0.5 added", { skip }, () => {
  assert.equal(outputWhenRefusing("--perms|--clearenv|--chmod"), "65534\nconfined\n");
});

test("it works where the child may have no capability", { skip }, () => {
  assert.equal(outputWhenRefusing("--cap-add"), "65534\nconfined\n");
});

test("a refusal is reported in bubblewrap's words", { skip }, () => {
  assert.match(outputWhenRefusing("*"), /\(refused\)$/);
});
