// Copies the state by which Systole's agents find their running services. A node keeps it in its state directory, while
// an agent that is exported for Pacemaker keeps it in a separate directory.

import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Element } from "../../../kernel/cib/element.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { KINDS } from "../../../model/plugin-kinds.ts";
import { instanceFileName, openStateStore } from "../../../plugin-host/agent-operations.ts";
import { configuredPrimitives } from "../source/primitives.ts";
import { PACEMAKER_DIRECTORY } from "./pacemaker.ts";

/** The agent's name by resource id, for the resources that use one of Systole's agents. */
export function agentsById(cib: Element): ReadonlyMap<string, string> {
  const entries = configuredPrimitives(cib).flatMap(({ id, config }) => {
    const agent = KINDS["resource-agent"].usedBy(config);
    return agent === undefined ? [] : [[id, agent] as const];
  });
  return new Map(entries);
}

export function copyAgentState(cib: Element, stateDirectory: string, to: "Pacemaker" | "Systole"): void {
  const agents = agentsById(cib);
  const ofNode = join(stateDirectory, "plugins", "state");

  for (const agent of new Set(agents.values())) {
    const exported = join(PACEMAKER_DIRECTORY, `systole-${agent}`, "state");
    const [from, into] = to === "Pacemaker" ? [ofNode, exported] : [exported, ofNode];
    if (!existsSync(from)) continue;

    mkdirSync(into, { recursive: true, mode: 0o700 });
    const instances = openStateStore(from)
      .instances()
      .filter((instance) => agents.get(baseId(instance)) === agent);
    for (const file of instances.map((instance) => `${instanceFileName(instance)}.json`))
      copyFileSync(join(from, file), join(into, file));
  }
}
