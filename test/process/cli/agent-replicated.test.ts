// Tests `systole agent run` and `plugin describe` with a replicated agent's record, reports, veto and actions.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systole } from "../../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cli-replicated-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const file = join(directory, "replica.ts");
writeFileSync(
  file,
  `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "replica", summary: "A replica", parameters: Type.Object({}), permissions: { record: true },
  cloneMeta: { notify: "true" },
  exclusive: { reason: "Its disk is local." },
  monitor: async ({ record }) => ({ state: "running", degraded: "behind " + (await record.get()) }),
  async start() {}, async stop() {},
  async reload() { throw new Error("a typo"); },
  promotion: { async promote() {}, async demote() {}, veto: async (_, { target }) => (target === "n2" ? undefined : "Not there.") },
  actions: {
    claim: { summary: "Writes the record", warning: "For good.", run: async ({ node, record }) => "Won: " + (await record.replace(undefined, node)) },
  },
});`,
);

/** Returns the exit code, a space, and all output. */
async function run(verb: string, ...words: string[]): Promise<string> {
  const { code, out, err } = await systole(["agent", "run", verb, file, "--state", join(directory, "state"), ...words]);
  return `${code} ${out}${err}`;
}

test("an action writes the record, and the monitor of another node reports it", async () => {
  assert.match(await run("action", "--name", "claim"), /^0 .*Won: true\n$/s);
  assert.match(await run("monitor", "--node", "n2"), /^0 .*reports \{ degraded: "behind n1" \}/s);
  assert.match(await run("action"), /^[1-9].*actions: claim/s);
});

test("a veto and a failed reload are exit code 1", async () => {
  assert.match(await run("veto", "--on", "n2"), /^0 /);
  assert.match(await run("veto", "--on", "n3"), /^1 .*Not there\./s);
  assert.match(await run("reload"), /^1 .*a typo/s);
});

test("the declarations are described", async () => {
  const { out } = await systole(["plugin", "describe", file]);
  for (const part of [/notify +true/, /Its disk is local/, /claim\s+Writes the record\s+For good/])
    assert.match(out, part);
});
