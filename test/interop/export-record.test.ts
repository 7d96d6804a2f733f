// Tests compare-and-set on the shared record of an exported agent, in the CIB of a real Pacemaker.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";

/**
 * An agent whose monitor appends five words to the record (WORD5 to WORD1), each by compare-and-set, and reports the
 * result. The record begins with characters that XML must escape.
 */
const AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "scribe", summary: "Appends to the record", parameters: Type.Object({ word: Type.String() }), permissions: { record: true },
  async monitor({ record, params }) {
    for (let left = 5; left > 0; ) {
      const before = await record.get();
      if (await record.replace(before, (before ?? '<"&>') + " " + params.word + left)) left -= 1;
    }
    return { state: "running", degraded: "record: " + (await record.get()) };
  },
  async start() {}, async stop() {},
});`;

const skip = requires(...COROSYNC, { pacemakerd: "pacemaker" });

test("concurrent writers on two nodes lose no update, and without Pacemaker nothing is guessed", {
  skip,
}, async (t) => {
  const lab = new CorosyncRing(2, "--no-pacemaker", "--transport", "udpu", "--token", "10000");
  t.after(() => lab.remove());
  const on = (node: string, script: string): string => lab.run("exec", node, "sh", "-c", script).trim();
  writeFileSync(join(lab.directory, "scribe.ts"), AGENT);
  execFileSync(process.execPath, [PROGRAM, "export", "ocf", join(lab.directory, "scribe.ts"), lab.directory]);
  const program = join(lab.directory, "scribe");
  const monitor = (word: string): string => `OCF_RESKEY_word=${word} ${program} monitor 2>&1; echo "exit $?"`;
  assert.match(on("n1", `OCF_RESKEY_CRM_meta_on_node=n1 ${monitor("early")}`), /record cannot be read.*exit 1$/s);

  for (const node of ["n1", "n2"]) on(node, "setsid pacemakerd -f >/dev/null 2>&1 </dev/null &");
  await eventually(() => /Online: \[ n1 n2 \]/.test(on("n1", "crm_mon -1 || true")), "both nodes are online");
  const log = join(lab.directory, "n2.log");
  on("n2", `(${monitor("b")}) >${log} 2>&1 </dev/null &`);
  assert.match(on("n1", monitor("a")), /record: <"&> .*exit 0$/s);
  await eventually(() => /exit \d/.test(on("n2", `cat ${log}`)), "the other writer has ended");
  assert.match(on("n2", `cat ${log}`), /exit 0$/);
  const words = on("n2", "crm_attribute --query --quiet --name systole-record-scribe").split(" ");
  assert.equal(words.sort().join(" "), '<"&> a1 a2 a3 a4 a5 b1 b2 b3 b4 b5');
});
