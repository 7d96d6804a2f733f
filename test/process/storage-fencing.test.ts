// Tests storage fencing and unfencing without power control. The agent is the script `fence_keys` beside this file.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { runsOn } from "../../runtime/cli/demo/operator.ts";
import { configuration, Field, processesOf } from "./field.ts";

const AGENT = fileURLToPath(new URL("fence_keys", import.meta.url));

test("a hung node is cut off, exits when it resumes, and runs nothing before a reboot", async (t) => {
  const field = await Field.create(t, { config: { fenceFolders: ["../sbin"], detectionTimeoutMs: 2_000 } });
  const [one] = field.nodes;
  assert.ok(one);
  mkdirSync(join(field.directory, "sbin"));
  copyFileSync(AGENT, join(field.directory, "sbin", "fence_keys"));
  const keys = (): string[] => readdirSync(join(field.directory, "keys")).sort();
  const switched = (): string[] => readFileSync(join(field.directory, "switched"), "utf8").trim().split("\n");

  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  // No provides=unfencing is needed: the agent's metadata declares it.
  await field.give(one, configuration(field, { fencing: `<primitive id="disk" class="stonith" type="fence_keys"/>` }));
  const home = field.node(
    await field.until("app runs on a node that is let in", () => {
      const status = field.status(one);
      const on = status?.transition === undefined ? runsOn(status?.resources ?? [], "app") : undefined;
      const letIn = status?.nodes.find(({ name }) => name === on)?.attributes["#node-unfenced"];
      return letIn === undefined ? undefined : on;
    }),
  );
  assert.ok(keys().includes(home.name));
  const others = field.nodes.filter((node) => node !== home);
  const [other] = others;
  assert.ok(other);

  field.signal(home, "SIGSTOP");
  await field.together(...others);
  await field.runs(other, "app", (on) => on !== home.name);
  assert.ok(!keys().includes(home.name));
  assert.equal((await processesOf(field, home, "sleep")).length, 1, "cut off, its service runs on");
  field.signal(home, "SIGCONT");
  assert.equal(await field.ended(home), 1);
  assert.match(field.log(home), new RegExp(`disk has cut ${home.name} off from its storage. Reboot ${home.name}`));
  assert.deepEqual(await processesOf(field, home, "sleep"), []);

  await field.together(...others);
  field.start(home);
  assert.equal(await field.ended(home), 1, "the machine has not rebooted");
  assert.ok(!keys().includes(home.name));

  // A test cannot reboot this machine, so the operator confirms it instead.
  await field.together(...others);
  const said = await field.systole(other, "fence", "confirm", home.name, "--yes");
  assert.equal(said.code, 0, said.err);
  field.start(home);
  await field.together(...field.nodes);
  await field.until(`${home.name} is let in again`, () => (keys().includes(home.name) ? true : undefined));
  assert.equal(switched().at(-1), `${home.name} on ${home.name}`);
});
