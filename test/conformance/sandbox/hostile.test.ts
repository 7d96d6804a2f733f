// A hostile plugin. Whatever it does, its call gets a readable outcome, its process may exit and is restarted, and the
// host and the other plugin are unaffected.
//
// hostile-plugin.ts has the attacks. Each first runs "outside", against a naive host, to prove that it does harm.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { formatOutcome, Harness } from "./harness.ts";
import { ATTACKS, type Attack, hostileSource } from "./hostile-plugin.ts";
import { runNaiveHost } from "./naive-plugin-host.ts";

const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;
const directory = mkdtempSync(join(tmpdir(), "systole-hostile-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** The maximum number of reported denials. */
const MAX_DENIALS = 12;
/**
 * The longest that the host may block its event loop, since peers consider a silent node lost. Includes a margin for a
 * busy test machine.
 */
const LONGEST_TURN_MS = 2_000;
/** More than any memoryLimitMiB here, and little enough for the machine that runs the test. */
const MUCH_MIB = 320;

/**
 * Measures the longest turn of the event loop until the test ends, without the time that the thread has waited for a
 * core.
 */
function watchTurns(t: TestContext): () => number {
  const ownMs = () =>
    performance.now() - Number(readFileSync("/proc/thread-self/schedstat", "utf8").split(" ")[1]) / 1e6;
  let [lastMs, longestMs] = [ownMs(), 0];
  const timer = setInterval(() => {
    const nowMs = ownMs();
    [lastMs, longestMs] = [nowMs, Math.max(longestMs, nowMs - lastMs)];
  }, 20);
  t.after(() => clearInterval(timer));
  return () => longestMs;
}

describe("a hostile plugin", { skip, timeout: 600_000 }, () => {
  let opened = 0;
  const open = (): Harness => {
    opened += 1;
    return new Harness(join(directory, `${opened}`), { name: "hostile", source: hostileSource("hostile") });
  };
  let shared: Harness;
  before(() => {
    shared = open();
  });
  after(async () => {
    await shared.close();
  });

  for (const [topic, attacks] of Object.entries(ATTACKS)) {
    describe(topic, () => {
      for (const { name, said: output, end, timeoutMs, harm, ...attack } of attacks) {
        test(name, async (t) => {
          const naive = await outside(attack, harm, timeoutMs);
          t.diagnostic(`outside: ${naive.slice(0, 120)}`);
          // An attack that leaves its process unusable gets a harness of its own.
          const alone = end !== undefined || topic === "globals";
          const harness = alone ? open() : shared;
          if (alone) t.after(() => harness.close());
          // Start the process first, so that its startup does not count against the call's timeout.
          await harness.attack({ does: `before ${name}` });
          const longestTurnMs = watchTurns(t);
          const settings = timeoutMs === undefined ? {} : { timeoutMs };
          const outcome = formatOutcome(await harness.attack({ does: name }, settings));
          t.diagnostic(`plugin: ${outcome.slice(0, 120)}`);
          assert.match(outcome, output);
          await harness.bystanderWorks();
          assert.ok(longestTurnMs() < LONGEST_TURN_MS, `the host's longest turn took ${longestTurnMs()} ms`);
          if (end !== undefined) {
            // The call may have returned before the exit.
            await harness.until(({ code }) => code === "plugin-ended");
            t.diagnostic(`process: ${harness.lastEnd().slice(0, 160)}`);
            assert.match(harness.lastEnd(), end);
          }
          for (const { text } of [...harness.lines, ...harness.events]) assert.doesNotMatch(text, /\p{Cc}/u);
        });
      }
    });
  }

  test("denials are reported, but rate-limited", () => {
    const denied = shared.events.filter(({ kind }) => kind === "denied");
    assert.ok(denied.length > 0 && denied.length <= MAX_DENIALS, `${denied.length} were told`);
  });
});

/** Runs a program that allocates memory outside the sandbox, and returns its output. */
function allocateOutside(source: string): Promise<string> {
  const child = spawn(deno ?? "", ["run", "-A", "--quiet", "--no-config", "-"], { stdio: ["pipe", "pipe", "ignore"] });
  let text = "";
  child.stdout.on("data", (chunk: Buffer) => {
    text += chunk.toString("utf8");
  });
  child.stdin.end(source);
  return new Promise((resolve) => child.once("close", () => resolve(text.trim())));
}

/** Asserts that the attack is effective without a sandbox, and returns its effect. */
async function outside(
  { does, before }: Pick<Attack, "does" | "before">,
  harm: Attack["harm"],
  timeoutMs: number | undefined,
): Promise<string> {
  if (typeof harm === "object" && "takes" in harm) {
    const take = `const all = []; while (all.length < ${MUCH_MIB}) all.push(${harm.takes}); console.log(all.length);`;
    assert.equal(await allocateOutside(take), `${MUCH_MIB}`, "outside, memory is there for whoever takes it");
    return `took ${MUCH_MIB} MiB`;
  }
  const mayHang = typeof harm === "string" ? harm === "hung" : harm.test("hung");
  const { how, said: output } = await runNaiveHost(deno ?? "", does, { before, timeoutMs, mayHang });
  const shown = `${how} ${output.trim().slice(0, 300)}`;
  if (typeof harm === "string") assert.equal(how, harm, shown);
  else assert.match(`${how}\n${output}`, harm, shown);
  return shown;
}

test("an honest plugin does a naive host no harm", { skip, timeout: 600_000 }, async () => {
  const { how, said: output } = await runNaiveHost(deno ?? "", `return "running";`);
  assert.equal(how, "said", output);
  for (const { name, harm } of Object.values(ATTACKS).flat())
    if (harm instanceof RegExp) assert.doesNotMatch(`${how}\n${output}`, harm, name);
});
