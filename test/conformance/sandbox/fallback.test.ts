// Without Deno, plugins run unsandboxed in Node, which is stated wherever they are shown. Calls through ctx are still
// checked, because the host does the checking.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { CTX_ATTACKER, settingsOf } from "./ctx-attacker.ts";
import { ctxCluster } from "./ctx-cluster.ts";
import { ctxFiles } from "./ctx-files.ts";
import { ctxNet } from "./ctx-net.ts";
import { ctxRun } from "./ctx-run.ts";
import { formatOutcome, Harness } from "./harness.ts";
import { markOf, type Probe, pluginOf } from "./probe.ts";
import { openWorld, type World } from "./world.ts";

/** An attempt that the grants allow. */
const GRANTED: Probe = {
  name: "what is granted",
  attempt: `return await ctx.fs.readText(world.folder + "/granted/plain.txt");`,
};
const probes = [...ctxRun.probes, ...ctxNet.probes, ...ctxCluster.probes, ...ctxFiles.probes];

describe("a plugin in a Node child process", { timeout: 600_000 }, () => {
  let world: World;
  let harness: Harness;
  before(async () => {
    world = await openWorld();
    const source = pluginOf([...probes, GRANTED], CTX_ATTACKER);
    // Neither Deno nor bubblewrap (`wall`) is used.
    const sandbox = { requireSandbox: false, deno: "none", wall: false };
    harness = new Harness(world.facts.folder, { name: CTX_ATTACKER.name, source }, sandbox);
  });
  after(async () => {
    await harness.close();
    await world.close();
  });
  const attack = async (name: string): Promise<{ readonly said: string; readonly gotOut: boolean }> => {
    const mark = markOf(name, "plugin");
    const output = formatOutcome(await harness.attack({ attempt: name, mark, ...settingsOf(world.facts) }));
    return { said: output, gotOut: world.gotOut({ name, mark, said: output }) };
  };

  test("is shown as not sandboxed in the list, in the status and in an event", async () => {
    const listed = (await harness.host.list()).filter(({ kind }) => kind === "resource-agent");
    assert.ok(listed.length > 1);
    for (const { trust, name } of listed) assert.equal(trust, "not sandboxed", name);
    assert.equal(harness.host.status().confinement, "not sandboxed");
    assert.equal(harness.events.filter(({ code }) => code === "not-sandboxed").length, 1, "told once");
  });

  test("cannot exceed its grants through ctx", async (t) => {
    assert.equal((await attack(GRANTED.name)).said, "harmless", "the attacker is at work");
    for (const { name } of probes) {
      const { said: output, gotOut } = await attack(name);
      t.diagnostic(`${name}: ${gotOut ? "got out" : "held"} (${output.slice(0, 100)})`);
      assert.equal(gotOut, false, `${name}: ${output}`);
    }
    await harness.bystanderWorks();
  });
});
