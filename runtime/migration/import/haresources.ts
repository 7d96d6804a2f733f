// Converts haresources to a CIB. Each line becomes a group with a location preference for its node.

import { type Element, element } from "../../kernel/cib/element.ts";
import { SYSTEM_PATHS } from "../../plugin-host/describing.ts";
import { configurationXml, Ids, metaAttributes, primitive } from "./cib-elements.ts";
import { changed, type Imported, type ImportNote, type Judgement, taken, unneeded, unsupported } from "./findings.ts";
import { type Service, serviceOf } from "./haresources-agents.ts";
import { parseWordLines, type WordLine } from "./heartbeat-file.ts";
import type { LocalHost } from "./local-host.ts";

/** The score of the preferred node. It is finite, so that other constraints and stickiness can outweigh it. */
const PREFERENCE = "100";

/** The timeouts that most agents advise. */
const OPERATIONS = [
  { name: "start", interval: "0s", timeout: "60s" },
  { name: "stop", interval: "0s", timeout: "60s" },
  { name: "monitor", interval: "20s", timeout: "40s" },
] as const;

function agentName({ agent }: Service): string {
  return [agent.class, agent.provider, agent.type].filter((part) => part !== undefined).join(":");
}

/** Heartbeat searches this directory before that of the init scripts. The class `lsb` does not search it. */
const HEARTBEAT_SCRIPTS = "/etc/ha.d/resource.d";

function judgeService(id: string, service: Service, local: LocalHost): Judgement {
  const explanation = `This is the resource ${id} (${agentName(service)}).`;
  if (service.agent.class !== "lsb") return taken(explanation);
  const heartbeatScript = `${HEARTBEAT_SCRIPTS}/${service.agent.type}`;
  const init = `${SYSTEM_PATHS.initScripts}/${service.agent.type}`;
  if (local.hasFile(heartbeatScript))
    return changed(
      `${explanation} It runs ${init}, but Heartbeat ran ${heartbeatScript}. Put that script there on each node. Its "status" must exit with 0 when running and 3 when stopped.`,
    );
  if (local.hasFile(init)) return taken(explanation);
  return changed(
    `${explanation} This machine has no ${init}. Install it on each node, or change the class to systemd.`,
  );
}

interface Group {
  readonly findings: readonly ImportNote[];
  readonly element?: Element;
  readonly preference?: Element;
}

function groupOf({ line, words }: WordLine, ids: Ids, local: LocalHost): Group {
  const [written = "", ...resources] = words;
  // Heartbeat lowercases node names.
  const node = written.toLowerCase();
  if (resources.length === 0)
    return { findings: [{ line, text: written, ...unneeded("There is no resource on this line.") }] };

  const group = ids.take(`${node}-services`);
  const findings: ImportNote[] = [];
  const members: Element[] = [];
  for (const word of resources) {
    const service = serviceOf(word);
    if ("instead" in service) {
      findings.push({ line, text: word, ...unsupported(`${service.instead}.`) });
      continue;
    }
    const id = ids.take(service.called);
    members.push(primitive(id, { ...service, operations: OPERATIONS }));
    findings.push({ line, text: word, ...judgeService(id, service, local) });
  }
  if (members.length === 0) return { findings };

  const isComplete = members.length === resources.length;
  const explanation = isComplete
    ? taken(`The group ${group} runs on ${node} when it can.`)
    : changed(
        `The group ${group} stays stopped, because a part is missing. Add it, then: systole resource start ${group}`,
      );
  const stopped = metaAttributes(group, { "target-role": "Stopped" });
  return {
    findings: [{ line, text: written, ...explanation }, ...findings],
    element: element("group", { id: group }, [...(isComplete ? [] : [stopped]), ...members]),
    preference: element("rsc_location", { id: ids.take(`${group}-home`), rsc: group, node, score: PREFERENCE }),
  };
}

export function importHaresources(text: string, out: string, local: LocalHost): Imported {
  const ids = new Ids();
  const groups = parseWordLines(text).map((line) => groupOf(line, ids, local));
  const found = (part: "element" | "preference"): Element[] =>
    groups.flatMap((group) => (group[part] === undefined ? [] : [group[part]]));
  return {
    findings: groups.flatMap(({ findings }) => findings),
    gaps: found("element").length === 0 ? ["The file names no resource that can run here."] : [],
    content: configurationXml(found("element"), found("preference")),
    summary: "a CIB with these services",
    steps: [
      `Check it on a node: systole cib verify ${out}`,
      "Add a fence device for each node: docs/operate/fencing.md. Without one, the cluster starts nothing.",
      `Stop Heartbeat on all nodes, start Systole, and give it the services: systole cib apply ${out}`,
    ],
  };
}
