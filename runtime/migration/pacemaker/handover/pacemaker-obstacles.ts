// Finds the reasons why Pacemaker must stay in maintenance after a return from Systole: the actions that its own
// scheduler would plan without maintenance.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatXml, parseXml } from "../../../formats/xml.ts";
import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { runTool } from "./pacemaker.ts";

const HARMLESS: ReadonlySet<string | undefined> = new Set(["monitor", "cancel", "notify", "delete"]);

export async function pacemakerObstacles(cib: Element): Promise<string[]> {
  // Only root may enter this directory. That matters, because the CIB may have passwords.
  const directory = mkdtempSync(join(tmpdir(), "systole-migrate-"));
  const input = join(directory, "cib.xml");
  const graph = join(directory, "graph.xml");
  try {
    writeFileSync(input, formatXml(cib));
    await runTool("crm_attribute", ["--type", "crm_config", "--name", "maintenance-mode", "--update", "false"], {
      env: { CIB_file: input },
    });
    await runTool("crm_simulate", ["--xml-file", input, "--save-graph", graph]);
    return plannedActions(parseXml(readFileSync(graph, "utf8")));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The actions of a transition graph that affect a service or a node. Actions of fence devices and unfencing do not. */
export function plannedActions(graph: Element): string[] {
  const actions = childrenNamed(graph, "synapse").flatMap(
    (synapse) => childNamed(synapse, "action_set")?.children ?? [],
  );
  return actions.flatMap((action) => {
    const { operation, on_node: node } = action.attributes;
    const { id, class: kind } = childNamed(action, "primitive")?.attributes ?? {};
    const isUnfencing = childNamed(action, "attributes")?.attributes["CRM_meta_stonith_action"] === "on";

    if (action.name === "crm_event") return operation === "stonith" && !isUnfencing ? `Planned: fence ${node}` : [];
    const isTouching = action.name === "rsc_op" && kind !== "stonith" && !HARMLESS.has(operation);
    return isTouching ? `Planned: ${operation} ${id} on ${node}` : [];
  });
}
