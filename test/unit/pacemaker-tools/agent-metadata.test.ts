// Tests how Pacemaker's tools list, describe and validate agents without a node, and the metadata of its daemons. The
// provider "lab" has the shell script AGENT.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readAgentMetadata } from "../../../runtime/formats/agent-metadata.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { CLUSTER_PROPERTIES } from "../../../runtime/model/validate/options.ts";
import { withStoredDeviceTypes } from "../../../runtime/pacemaker-tools/agents/device-names.ts";
import { callTool } from "./call-tool.ts";
import { cibFile, RESOURCE_CIB } from "./resource-fixture.ts";

const AGENT = `#!/bin/sh
[ "$1" = meta-data ] && echo '<resource-agent name="Dummy"/>' && exit 0
echo "ocf-exit-reason:$1 of $OCF_RESOURCE_INSTANCE with $OCF_RESKEY_fake" >&2
exit 6
`;

const lines = async (...args: string[]) => (await callTool("crm_resource", args)).out.split("\n");
const metadataOf = async (name: string) => readAgentMetadata((await lines("--show-metadata", name)).join("\n"));

test("bundled plugins are listed and described", async () => {
  assert.ok((await lines("--list-ocf-providers")).includes("systole"));
  assert.ok((await lines("--list-agents", "ocf:systole")).includes("nginx"));
  assert.ok((await lines("--list-ocf-alternatives", "ip-address")).includes("systole"));
  assert.ok((await lines("--list-agents", "stonith")).includes("systole/ipmi"));
  assert.ok((await metadataOf("ocf:systole:stateful"))?.actions.some(({ name }) => name === "promote"));
  assert.ok((await metadataOf("ocf:systole:ip-address"))?.parameters.some(({ required }) => required));
  assert.deepEqual(await metadataOf("stonith:systole/ipmi"), await metadataOf("stonith:systole:ipmi"));
  assert.equal((await metadataOf("stonith:systole/watchdog"))?.parameters[0]?.name, "disk");
});

test("what is no agent has no metadata", async () => {
  for (const name of ["nginx", "ocf:nginx", "ocf:systole:none", "ocf:..:x", "lsb:../passwd", "stonith:fence_virtd"])
    assert.equal((await callTool("crm_resource", ["--show-metadata", name])).code, 105, name);
});

test("an installed agent is described, validated and checked", async (t) => {
  const { directory, run } = cibFile(t, RESOURCE_CIB.replaceAll('provider="pacemaker"', 'provider="lab"'));
  mkdirSync(join(directory, "resource.d/lab"), { recursive: true, mode: 0o755 });
  writeFileSync(join(directory, "resource.d/lab/Dummy"), AGENT, { mode: 0o755 });
  const env = { OCF_ROOT: directory };
  assert.equal((await run("--list-agents ocf:lab", env)).out, "Dummy\n");
  assert.match((await run("--show-metadata ocf:lab:Dummy", env)).out, /^<resource-agent name="Dummy"/);
  for (const [line, expected] of [
    [
      "--validate --class ocf --provider lab --agent Dummy --option fake=1 --output-as xml",
      /source="stderr">.*validate-all of test with 1/,
    ],
    ["--force-check -r web", /returned 6 .*monitor of web with inherited/],
    ["--force-stop -r dbs fake=other", /stop of db with other/],
  ] as const) {
    const { code, out } = await run(line, env);
    assert.equal(code, 6, line);
    assert.match(out, expected);
  }
});

test("the parameters of a plugin are validated", async () => {
  const validate = async (...args: string[]) =>
    (await callTool("crm_resource", ["--validate", "--class=ocf", "--provider=systole", "--agent=dummy", ...args]))
      .code;
  assert.deepEqual([await validate(), await validate("--option", "none=1")], [0, 6]);
});

test("the daemons describe each property once, and do nothing else", async () => {
  const described = async (daemon: string) =>
    readAgentMetadata((await callTool(`pacemaker-${daemon}`, ["metadata"])).out)?.parameters ?? [];
  const all = (await Promise.all(["based", "controld", "schedulerd"].map(described))).flat();
  assert.deepEqual(all.map(({ name }) => name).sort(), Object.keys(CLUSTER_PROPERTIES).sort());
  assert.ok((await described("fenced")).some(({ name }) => name === "pcmk_settle_time"));
  assert.equal((await callTool("pacemaker-controld", ["version"])).out.split(" ")[2], "2.1.5");
  assert.equal((await callTool("pacemaker-controld", [])).code, 64);
});

test("a device is stored under the name that every release knows", () => {
  const edits = (type: string) => [
    {
      edit: "put",
      parent: [],
      element: element("clone", {}, [element("primitive", { class: "stonith", type })]),
    } as const,
    { edit: "set", path: [{ name: "primitive", id: "a" }], attributes: { type } } as const,
  ];
  assert.deepEqual(withStoredDeviceTypes(edits("systole/ipmi")), edits("systole:ipmi"));
  assert.deepEqual(withStoredDeviceTypes(edits("external/ipmi")), edits("external/ipmi"));
});
