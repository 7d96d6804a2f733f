// Describes and validates every fence agent of the distribution from its metadata. No other action is called.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { parseXml } from "../../runtime/formats/xml.ts";
import { describeFenceAgent } from "../../runtime/plugin-host/catalogue/describe-installed.ts";
import { checkUse } from "../../runtime/plugin-host/catalogue/use-check.ts";
import { InstalledFenceAgents } from "../../runtime/plugin-host/classes/installed-fence-agents.ts";
import { pairs } from "../lab/cluster.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";

const DIRECTORY = "/usr/sbin";
/** These cannot report whether a node is off. */
const REFUSED = ["heuristics_ping", "kdump", "ovh", "rcd_serial", "sbd", "watchdog"].map((name) => `fence_${name}`);
/** Programs with the prefix of a fence agent that are none. */
const TOOLS = ["fence_ack_manual", "fence_virtd"];

const skip = requires({ [`${DIRECTORY}/fence_ipmilan`]: "fence-agents" });
const agents = new InstalledFenceAgents([DIRECTORY]);
const lookup = (type: string) => agents.lookup(type);

/** The codes of the problems that validation finds in a device of that type with these parameters. */
async function codes(type: string, parameters: Readonly<Record<string, string>>): Promise<string[]> {
  const settings = `<instance_attributes id="p">${pairs("p", { ...parameters, pcmk_host_list: "n1" })}</instance_attributes>`;
  const xml = `<configuration><resources><primitive id="d" class="stonith" type="${type}">${settings}</primitive></resources></configuration>`;
  return (await checkUse(parseXml(xml), async () => "no plugin", undefined, lookup)).map(({ code }) => code);
}

inNamespaces("all installed fence agents have their metadata", { skip }, () => {
  for (const type of readdirSync(DIRECTORY).filter((name) => name.startsWith("fence_"))) {
    test(type, async () => {
      const [described] = await describeFenceAgent(type, lookup);
      assert.ok(described !== undefined);
      const { problem, summary, parameters } = described;
      if (TOOLS.includes(type)) return assert.match(problem?.text ?? "", /is not a fence agent/);
      assert.ok(summary !== "" && parameters.length > 0 && parameters.every(({ description }) => description !== ""));
      if (REFUSED.includes(type)) return assert.deepEqual(await codes(type, {}), ["fence-agent-refused"]);
      assert.equal(problem, undefined);
      // Its required parameters suffice, and its defaults are valid.
      const needed = parameters.filter(({ required }) => required).map(({ name }) => [name, "1"]);
      const defaults = parameters.flatMap(({ name, default: value = "" }) =>
        /^\w+$/.test(value) ? [[name, value]] : [],
      );
      const valid = Object.fromEntries([...needed, ...defaults]);
      assert.deepEqual(await codes(type, valid), []);
      assert.deepEqual(await codes(type, { ...valid, pasword: "x" }), ["unknown-parameter"]);
    });
  }
});
