// Exact validation messages for invalid configurations.

import { join } from "node:path";
import { type AgentMetadata, readAgentMetadata } from "../../../runtime/formats/agent-metadata.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { problemText, validateCib } from "../../../runtime/model/validate.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkUse } from "../../../runtime/plugin-host/catalogue/use-check.ts";
import type { OcfName } from "../../../runtime/plugin-host/classes/installed-ocf-agents.ts";
import { goldenTests } from "../text.ts";

goldenTests(join(import.meta.dirname, "problems.txt"), (input) => {
  const xml = input.startsWith("<cib") ? input : `<cib><configuration>${input}</configuration></cib>`;
  const problems = validateCib(parseXml(xml)).filter((problem) => problem.code !== "missing-section");
  if (problems.length === 0) return "valid";
  return problems.map((problem) => `${problem.severity} ${problem.code}: ${problemText(problem)}`).join("\n");
});

/** Only one agent is installed in these cases. */
async function installed({ provider, type }: OcfName): Promise<AgentMetadata | string> {
  const metadata = readAgentMetadata(`<resource-agent name="IPaddr2"><version>1.0</version><parameters>
<parameter name="ip" required="1"><content type="string"/></parameter><parameter name="cidr_netmask"/>
<parameter name="arp_count"><content type="integer" default="5"/></parameter><parameter name="arp_bg"><content type="boolean" default="true"/></parameter>
<parameter name="arp_wait"><content type="integer" default="5s"/></parameter></parameters>
<actions><action name="start"/></actions></resource-agent>`);
  if (type === "IPaddr2" && metadata !== undefined) return metadata;
  return `The agent ocf:${provider}:${type} is not installed on this node.`;
}

goldenTests(join(import.meta.dirname, "use.txt"), async (input) => {
  const problems = await checkUse(parseXml(`<configuration>${input}</configuration>`), bundledManifest, installed);
  if (problems.length === 0) return "all of it can run";
  return problems.map((problem) => `${problem.severity} ${problem.code}: ${problemText(problem)}`).join("\n");
});
