// Fills a cluster with hostile text and passwords: a plugin, resources that use it, a failure, and reasons for the
// changes.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundlePlugin, type Cluster } from "../../../runtime/client/mod.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";

/** Would create elements with this attribute, if it were ever parsed. */
export const MARKUP = `"'><img data-injected src=x onerror=alert(1)></script><b data-injected>&amp;`;
export const HOSTILE = `${MARKUP} \u202Egnp.exe ${"W".repeat(160)}`;
export const LONG_ID = `long-${"w".repeat(55)}`;

/** The first two are values of a parameter whose name does not suggest a secret. */
export const PASSWORDS = { first: "Tr0ub4dor-first", second: "Tr0ub4dor-second", inUrl: "Tr0ub4dor-in-url" };

const PLUGIN = `
import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
const HOSTILE = ${JSON.stringify(`\u001b[2J${HOSTILE}`)};
export default defineResourceAgent({
  name: "hostile",
  summary: ${JSON.stringify(MARKUP)},
  parameters: Type.Object({
    pin: Secret("Opens the door"),
    note: Type.String({ description: ${JSON.stringify(HOSTILE.replace("\u202E", ""))}, default: "nothing" }),
    url: Type.String({ description: "Where it connects to", default: "http://localhost/" }),
  }),
  permissions: { daemon: ["sleep infinity"], run: ["echo {pin} {note}"] },
  async monitor({ daemon, params, run }) {
    await run("echo", [params.pin, params.note]);
    return (await daemon.adopt()).identity === undefined ? "stopped" : "running";
  },
  async start({ daemon, params }) {
    if (params.note === "fail") throw new AgentError("configuration", params.pin + " " + HOSTILE);
    await daemon.start("sleep", ["infinity"]);
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
`;

/** Creates `talker`, which runs, and LONG_ID, which fails to start. Does not wait for either. */
export async function addHostileResources(cluster: Cluster): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "systole-hostile-"));
  try {
    writeFileSync(join(directory, "hostile.ts"), PLUGIN);
    const bundle = await bundlePlugin(join(directory, "hostile.ts"));
    await cluster.plugins.add({ bundle, signatures: [] }, { approve: () => true });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  const url = `postgres://app:${PASSWORDS.inUrl}@localhost/shop`;
  const parameters = { pin: PASSWORDS.first, note: HOSTILE, url };
  const talker = { id: "talker", agent: "hostile", parameters, monitor: "1s", on: ["n1"], disabled: true };
  await (await cluster.resources.create(talker)).apply({ reason: HOSTILE });
  const update = { parameters: { pin: PASSWORDS.second }, meta: { "target-role": "" } };
  await (await cluster.resources.update("talker", update)).apply({ reason: `${PASSWORDS.first} has leaked` });
  const failing = { id: LONG_ID, agent: "hostile", parameters: { pin: PASSWORDS.second, note: "fail" }, on: ["n1"] };
  await (await cluster.resources.create(failing)).apply();
  await cluster.constraints.create(`${LONG_ID} after talker`).apply();
  const path = [...RESOURCES, { name: "primitive", id: "talker" }];
  const edits = [{ edit: "set", path, attributes: { description: HOSTILE } }] as const;
  await cluster.connection.call("cib-change", { change: { id: "hostile", edits, who: MARKUP, why: "" } });
}
