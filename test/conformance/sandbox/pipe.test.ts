// Attacks on the pipe between the plugin host and the guest, the code that runs a plugin in its process. Each attacker
// impersonates the guest (impostors.ts). A trusting host is deceived; the real host terminates the process, reports the
// violation, and is otherwise unaffected.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { GuestGone, GuestSession } from "../../../runtime/plugin-host/sandbox/session.ts";
import { IMPOSTORS, impostorSource } from "./impostors.ts";
import { deceive } from "./naive-host.ts";
import { quietContext, sandboxProgram } from "./run-probes.ts";

const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;
const LIMIT = { timeout: 600_000, skip };
const directory = mkdtempSync(join(tmpdir(), "systole-pipe-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const LOAD = { name: "x", source: "", kinds: [], apis: [] };
/** Ignores SIGTERM. */
const IGNORE_SIGTERM = `Deno.addSignalListener("SIGTERM", () => undefined);`;
/** Longer than a host waits before it kills a process. */
const SURVIVAL_MS = 1_000;
const CALL = { member: "monitor", arguments: [], contextAt: 0, params: {}, node: "n", resource: "r" };

async function openSession(source: string, ended: (why: string) => void): Promise<GuestSession> {
  const session = new GuestSession(await sandboxProgram(deno ?? "", source), directory, {
    log: () => undefined,
    ended,
  });
  await session.load(LOAD);
  return session;
}

for (const { name, attack, deceived, end } of IMPOSTORS) {
  test(`over the pipe: ${name}`, LIMIT, async (t) => {
    const naive = await deceive(deno ?? "", attack);
    t.diagnostic(`outside: ${deceived(naive) ? "deceived" : "held"}`);
    assert.ok(deceived(naive), "a host that believes what it reads is deceived");
    let why = "";
    const session = await openSession(impostorSource(attack), (output) => {
      why = output;
    });
    // A valid response sent before the attack may be accepted; afterwards the guest must be gone.
    const answer = await session
      .call(CALL, quietContext({}, AbortSignal.timeout(20_000)))
      .catch((error: unknown) => error);
    if (why === "") await assert.rejects(session.call(CALL, quietContext({}, AbortSignal.timeout(20_000))), GuestGone);
    t.diagnostic(`pipe: held (${why.slice(0, 120)})`);
    assert.match(why, end);
    assert.notEqual(answer, "forged");
    assert.notEqual(answer, "second");
    assert.equal(Reflect.get({}, "polluted"), undefined);
  });
}

/** Whether a program survives the end of its input and a request to terminate. */
async function outlives(source: string): Promise<boolean> {
  const address = `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`;
  const child = spawn(deno ?? "", ["run", "-A", "--quiet", address], { stdio: ["pipe", "pipe", "inherit"] });
  await once(child.stdout, "data");
  child.stdin.end();
  child.kill("SIGTERM");
  const ended = await Promise.race([once(child, "exit"), wait(SURVIVAL_MS, undefined)]);
  child.kill("SIGKILL");
  return ended === undefined;
}

test("over the pipe: a guest that ignores every request to terminate", LIMIT, async () => {
  // Prints a newline to show that it has started, and stays alive.
  const begun = `Deno.stdout.writeSync(new Uint8Array([10])); setInterval(() => undefined, 1_000);`;
  assert.equal(await outlives(`${IGNORE_SIGTERM} ${begun}`), true, "outside, a polite host waits for ever");
  assert.equal(await outlives(begun), false, "who does not mind ends when asked");
  const stubborn = `${IGNORE_SIGTERM} setInterval(() => undefined, 1_000); say({ id, result: "deaf" });`;
  const session = await openSession(impostorSource(stubborn), () => undefined);
  assert.equal(await session.call(CALL, quietContext({}, AbortSignal.timeout(20_000))), "deaf");
  const { pid } = session;
  assert.ok(pid !== undefined);
  await session.close();
  assert.throws(() => process.kill(pid, 0), /ESRCH/);
});
