// The limits of a sandbox grow with the CPU time that its own start takes.

import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { isRecord } from "../../../../runtime/kernel/objects.ts";
import { guestProgram, NOBODY } from "../../../../runtime/plugin-host/sandbox/program.ts";
import { GuestSession } from "../../../../runtime/plugin-host/sandbox/session.ts";

/** A script that uses a second of CPU time, and then executes the plugin's process. */
const SLOW_START = 'until read -ra stat </proc/$$/stat && (( stat[13] + stat[14] >= 100 )); do :; done; exec "$@"';
const SLOW_PLUGIN = `await new Promise((resolve) => setTimeout(resolve, 3_000));
export default { kind: "slow", api: 1, spec: {} };`;

test("a slow machine gives a plugin more time to load", {
  skip: process.platform === "linux" ? false : "missing: /proc",
}, async (t) => {
  const program = await guestProgram(undefined, { uid: NOBODY, gid: NOBODY, heapMiB: 128, wall: false });
  const command = ["/bin/bash", "-c", SLOW_START, "slow", ...program.command] as const;
  const session = new GuestSession({ ...program, command }, tmpdir(), { log() {}, ended() {} });
  t.after(() => session.close());
  const answer = await session.load({ name: "slow", source: SLOW_PLUGIN, kinds: ["slow"], apis: [1] });
  assert.ok(isRecord(answer) && isRecord(answer["summary"]));
  assert.equal(answer["summary"]["kind"], "slow");
});
