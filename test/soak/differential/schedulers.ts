// Finds where the schedulers themselves disagree. The installed Pacemaker is 2.1.5, while our scheduler decides as
// 3.0.2 does.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readText } from "../../../runtime/formats/text.ts";
import { transitionElement } from "../../../runtime/formats/transition-xml.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { upgradeCib } from "../../../runtime/model/upgrade.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import type { Call } from "./recording.ts";

const MAX_INPUT_BYTES = 1 << 24;

/** The calls of agents that each scheduler plans for the same input. */
export interface Plans {
  readonly pacemaker: readonly Call[];
  readonly systole: readonly Call[];
}

function callsIn(graph: Element): Call[] {
  const actions = graph.children.flatMap((synapse) => childrenNamed(childNamed(synapse, "action_set"), "rsc_op"));
  return actions.map((action) => {
    const attributes = Object.entries(childNamed(action, "attributes")?.attributes ?? {});
    return {
      node: action.attributes["on_node"] ?? "",
      resource: childNamed(action, "primitive")?.attributes["id"] ?? "",
      action: action.attributes["operation"] ?? "",
      code: 0,
      variables: Object.fromEntries(attributes.map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    };
  });
}

export function pacemakerPlanFor(cib: string): Call[] {
  const command = "crm_simulate --xml-pipe --run --quiet --save-graph /dev/fd/3 3>&1 >/dev/null | cat";
  return callsIn(parseXml(execFileSync("sh", ["-c", command], { input: cib, encoding: "utf8", stdio: "pipe" })));
}

/** `input` is as in a recording. */
export function plansFor(input: string): Plans {
  const text = readText(Buffer.from(input, "base64"), MAX_INPUT_BYTES);
  const cib = parseXml(text);
  const { graph } = schedule(upgradeCib(cib), {
    nowEpochSeconds: Number(cib.attributes["execution-date"]),
    md5Hex: (parameters) => createHash("md5").update(parameters).digest("hex"),
  });
  return { pacemaker: pacemakerPlanFor(text), systole: callsIn(transitionElement(graph, 0)) };
}
