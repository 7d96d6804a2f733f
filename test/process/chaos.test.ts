// Runs a short sample of the chaos campaign (test/soak/chaos), and tests that its checkers detect violations.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { element } from "../../runtime/kernel/cib/element.ts";
import { requires } from "../lab/requires.ts";
import { Ledger } from "../soak/chaos/changes.ts";
import { lostRecord } from "../soak/chaos/journal.ts";
import { FAULT_KINDS, planRound } from "../soak/chaos/plan.ts";
import { CHAOS } from "../soak/chaos/rig.ts";

const SOAK = fileURLToPath(new URL("../soak/main.ts", import.meta.url));
const skip = requires(...CHAOS);

function chaos(...words: readonly string[]): Promise<{ readonly code: unknown; readonly said: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, ["--import", "tsx", SOAK, "chaos", ...words], (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, said: stdout + stderr });
    });
  });
}

test("seconds of random faults on real nodes", { skip, concurrency: true }, async (t) => {
  const honest = t.test("three members and a remote node survive them", async () => {
    const { code, said: output } = await chaos("--minutes", "0.2", "--seed", "5", "--remotes", "1");
    assert.equal(code, 0, output);
    assert.match(
      output,
      /[1-9]\d* faults, [1-9]\d* acknowledged changes, [1-9]\d* acknowledged writes .*; nothing found/,
    );
  });
  const lying = t.test("a fence device that falsely reports off is detected", async () => {
    // The first finding ends the campaign. On a busy machine, a freeze can be over before the services have moved.
    const { code, said: output } = await chaos(
      "--minutes",
      "2",
      "--seed",
      "29",
      "--faults",
      "freeze-machine",
      "--lying-fence",
    );
    assert.equal(code, 1, output);
    assert.match(output, /FOUND: \w+ starts on n\d while its process elsewhere still lives/);
    const directory = /are in (\/\S+systole-chaos-\w+)/.exec(output)?.[1] ?? "";
    assert.match(readFileSync(`${directory}/story.txt`, "utf8"), /power n\d wants n\d off/);
    assert.ok(existsSync(`${directory}/n1/store/state`));
    rmSync(directory, { recursive: true });
  });
  await Promise.all([honest, lying]);
});

test("an acknowledged change that is missing, stale or of unknown origin is detected", () => {
  const ledger = new Ledger();
  /** What the checker reports for a configuration in which `change-0`, `change-1` and so on have these values. */
  const found = (...values: readonly number[]): string | undefined => {
    const pairs = values.map((value, at) => element("nvpair", { id: `change-${at}`, value: `${value}` }));
    return ledger.missing(element("configuration", {}, pairs), ledger.acknowledged);
  };
  for (const [place, number] of [7, 8].entries()) {
    ledger.tried.set(`change-${place}`, number);
    ledger.acknowledged.set(`change-${place}`, number);
  }
  ledger.tried.set("change-1", 28);
  assert.equal(found(7, 8), undefined);
  assert.equal(found(7, 28), undefined, "perhaps done, not acknowledged yet");
  assert.match(found(7, 6) ?? "", /change 8 of change-1 was acknowledged, and there is 6/);
  assert.match(found(7) ?? "", /change 8 of change-1 was acknowledged, and there is nothing/);
  assert.match(found(9, 8) ?? "", /change-0 has 9, which nobody has written/);
});

test("an acknowledged record that was overwritten is detected", () => {
  const acknowledged = [7, 12].map((number) => ({ number, answer: "r1", atMs: 0 }));
  assert.equal(lostRecord("7\n9\n12\n", acknowledged), undefined);
  assert.match(lostRecord("7\n112\n", acknowledged) ?? "", /r1 has acknowledged record 12,/);
});

test("the same seed gives the same faults, and another seed different ones", () => {
  const machines = { members: ["n1", "n2", "n3"], remotes: ["r1", "r2"] };
  const plan = (seed: number) => planRound({ seed, round: 1, ...machines, lengthMs: 60_000, kinds: FAULT_KINDS });
  assert.deepEqual(plan(1), plan(1));
  assert.notDeepEqual(plan(1), plan(2));
  assert.ok(plan(1).every(({ atMs, forMs }) => atMs + forMs <= 60_000));
});
