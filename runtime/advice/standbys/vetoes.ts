// Reads the vetoes: the switchovers that the primaries on a node would refuse. rounds/standing-vetoes.ts publishes them
// in one transient attribute of that node.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Check } from "typebox/schema";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { literalValue } from "../../model/cib/attribute-sets.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { commandLine } from "../../model/command-line.ts";
import { presencesIn } from "../../model/records/preflight/targets.ts";
import { VETOES_ATTRIBUTE } from "../../model/records/resource-report.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import { tryParseJson } from "../../model/values/text.ts";

const vetoSchema = Type.Object({
  resource: Type.String(),
  target: Type.String(),
  reason: Type.String(),
  /** The refusal has lasted too long to be a passing condition. */
  isStanding: Type.Boolean(),
});
export type Veto = Static<typeof vetoSchema>;

/** `fault.node` is the target. Only a standing veto counts as a fault of the assessment. */
export function vetoesIn(cib: Element): (Veto & { readonly fault: Required<Fault> })[] {
  return nodeStates(cib).flatMap((state) => {
    const value = literalValue(childNamed(state, "transient_attributes"), "instance_attributes", VETOES_ATTRIBUTE);
    const vetoes = value && tryParseJson(value);
    if (!Check(Type.Array(vetoSchema), vetoes)) return [];

    const presences = presencesIn(state);
    return vetoes
      .filter(({ resource }) => presences.get(resource) === "promoted")
      .map((veto) => ({ ...veto, fault: faultOf(veto) }));
  });
}

function faultOf({ resource, target, reason }: Veto): Required<Fault> {
  const text = `${resource} would refuse a switchover to ${target}: ${reason.replace(/\.?$/, ".")}`;
  const command = commandLine("resource", "move", resource, target, "--promoted", "--plan");
  return { code: "veto", node: target, text, command };
}
