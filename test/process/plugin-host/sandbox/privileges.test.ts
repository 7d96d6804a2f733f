// Tests that plugins of a privileged host run as the user nobody, with any version of setpriv or none. Needs root.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { requires } from "../../../lab/requires.ts";

const ROOT = dirname(fileURLToPath(new URL("../../../../package.json", import.meta.url)));
const SETPRIV = "/usr/bin/setpriv";

/**
 * Starts a guest (a plugin's process). Prints its uids, gids, groups, effective and permitted capabilities, NoNewPrivs,
 * and how it was started.
 */
const PROGRAM = `
import { guestProgram } from "./runtime/plugin-host/sandbox/program.ts";
import { GuestChild } from "./runtime/plugin-host/sandbox/child.ts";
import { readFileSync } from "node:fs";
const program = await guestProgram(undefined, { uid: 65534, gid: 65534, heapMiB: 64, wall: false });
const child = new GuestChild(program, "/", {
  line: () => {
    const status = readFileSync("/proc/" + child.pid + "/status", "utf8");
    const line = (name) => status.split("\\n").find((one) => one.startsWith(name + ":")) ?? "";
    const of = (name) => line(name).slice(name.length + 1).trim().replaceAll("\\t", " ");
    console.log(JSON.stringify([of("Uid"), of("Gid"), of("Groups"), of("CapEff"), of("CapPrm"), of("NoNewPrivs"), program.description]));
    process.exit();
  },
  ended: (why) => { console.log(why); process.exit(1); },
});`;

/** An old setpriv, which refuses options unknown to util-linux 2.32. */
const old = (real: string): string => `#!/bin/sh
case "$*" in *--pdeathsig*) echo "unrecognized option" >&2; exit 1;; esac
exec "${real}" "$@"`;

/** The identity of a guest after this change to /usr/bin/setpriv, made in a private mount namespace. */
async function guestWhere(change: string): Promise<string[]> {
  const directory = mkdtempSync(join(tmpdir(), "systole-rights-"));
  const script = `chmod 755 "$FOLDER" && cp ${SETPRIV} "$FOLDER/real" && ${change} && exec "$@"`;
  const options = { cwd: ROOT, env: { ...process.env, FOLDER: directory, OLD: old(join(directory, "real")), PROGRAM } };
  const program = [process.execPath, "--import", "tsx", "--input-type=module", "--eval", PROGRAM];
  const args = ["--mount", "--propagation", "private", "sh", "-c", script, "sh", ...program];
  try {
    const { stdout } = await promisify(execFile)("unshare", args, options);
    return JSON.parse(stdout);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const skip = requires("root", { [SETPRIV]: "util-linux" });
/** The first five of those values for the user nobody: no groups and no capabilities. */
const NOBODY = ["65534 65534 65534 65534", "65534 65534 65534 65534", "", "0000000000000000", "0000000000000000"];

test("with setpriv", { skip }, async () => {
  assert.deepEqual((await guestWhere("true")).slice(0, 6), [...NOBODY, "1"]);
});

test("with one that is older than util-linux 2.33", { skip }, async () => {
  const change = `printf %s "$OLD" > "$FOLDER/old" && chmod 755 "$FOLDER/old" "$FOLDER/real" && mount --bind "$FOLDER/old" ${SETPRIV}`;
  assert.deepEqual((await guestWhere(change)).slice(0, 6), [...NOBODY, "1"]);
});

test("without a working one, which is reported", { skip }, async () => {
  const found = await guestWhere(`touch "$FOLDER/none" && mount --bind "$FOLDER/none" ${SETPRIV}`);
  assert.deepEqual(found.slice(0, 5), NOBODY);
  assert.match(found[6] ?? "", /^Node child process, user 65534, without setpriv/);
});
