// Commands of an unattended set-up: --if-missing, and `cluster wait`.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import { FaultyCluster, serve } from "./simulated-node.ts";

const RESOURCES = ["ip", "disk"].map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`);

async function begin(t: TestContext) {
  const cluster = new FaultyCluster(RESOURCES.join(""), `<rsc_ticket id="t" rsc="disk" ticket="paris"/>`);
  const run = await serve(t, cluster);
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).out);
  return { cluster, json };
}

/** Maps each command to text replacements. Each replacement yields a command that conflicts with the original. */
const COMMANDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "resource create web process --param program=/bin/a --meta priority=1 --monitor 5s --op start timeout=1min --on n1,n2":
    {
      "process --param program=/bin/a": "dummy",
      "/bin/a": "/bin/b",
      "priority=1": "priority=2",
      "5s": "6s",
      "--monitor 5s": "--no-monitor",
      "1min": "2min",
      "n1,n2": "n2,n1",
      "--on n1,n2": "--clone",
    },
  "resource create db dummy --force --promotable --meta clone-max=2 --monitor 5s --op monitor role=Promoted interval=3s":
    {
      "--promotable": "--clone",
      "=Promoted": "=Unpromoted",
    },
  "resource create web dummy --group site --no-monitor": { site: "other" },
  "resource group site ip disk": { "ip disk": "disk ip" },
  "constraint add ip prefers n1 100": { "100": "200", add: "add --id other" },
  "constraint add ip avoids nodes where rack eq r7 --id rack": { r7: "r8" },
  "alert add ops systole:webhook --force --to http://a --failures-only": { "//a": "//b", " --failures-only": "" },
  "tag add shop disk": {},
  "acl grant ann shop": {},
  "ticket grant paris --yes": {},
};

for (const [command, variants] of Object.entries(COMMANDS))
  test(`"${command}" changes once, and refuses a difference`, async (t) => {
    const { cluster, json } = await begin(t);
    const create = (line: string) => json(`${line} --if-missing --no-wait`);
    await json("tag add shop ip");
    const first = await create(command);
    assert.equal(first.changed, true, first.error?.message);
    const { epoch } = versionOf(cluster.cib);

    assert.equal((await create(command)).changed, false);
    for (const [from, to] of Object.entries(variants))
      assert.equal((await create(command.replace(from, to))).error?.code, "exists", to);
    assert.equal(versionOf(cluster.cib).epoch, epoch);
  });

test("later steps are no difference, and a stopped resource stays stopped", async (t) => {
  const { cluster, json } = await begin(t);
  for (const step of ["update ip --meta priority=1", "group site ip", "stop site"]) await json(`resource ${step}`);

  assert.equal((await json("resource create ip dummy --if-missing")).changed, false);
  assert.deepEqual(cluster.where("ip"), []);
  assert.equal((await json("resource create ip dummy")).error.code, "exists");
});

test("a repetition does not hide that the resource has failed to start", async (t) => {
  const { cluster, json } = await begin(t);
  cluster.faults.add("start web");
  await json("resource create web dummy --no-wait");

  assert.equal((await json("resource create web dummy --if-missing")).ok, false);
});

test("cluster wait needs a node and enough members", async (t) => {
  const { json } = await begin(t);
  assert.equal((await json("cluster wait")).ok, true);

  for (const flag of ["--nodes 3", "--socket /nonexistent/node.sock"]) {
    const { error } = await json(`cluster wait --timeout 1ms ${flag}`);
    assert.deepEqual([error.code, error.details.length], ["still-working", 1]);
  }
});
