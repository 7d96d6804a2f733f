// crm_resource: parameters, meta attributes and utilization of a resource, where it runs, and bans.

import type { Element } from "../../kernel/cib/element.ts";
import { clearEdits, moveEdits } from "../../model/edits/move.ts";
import { deleteOption, type OptionTarget, readOption, setOption } from "../../model/edits/options.ts";
import { type EditResult, findResource } from "../../model/edits/plan.ts";
import { markedEdits } from "../../model/records/agent-written.ts";
import type { Activity, ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { type GivenOptions, type OptionNames, readOptions } from "./options.ts";
import { EXIT, fail, printLine, type Tool, type ToolFacts, type ToolResult } from "./tool.ts";

const OPTIONS: OptionNames = {
  values: {
    resource: "r",
    "get-parameter": "g",
    "set-parameter": "p",
    "delete-parameter": "d",
    "parameter-value": "v",
    node: "N host-uname",
    lifetime: "u",
  },
  flags: {
    utilization: "z",
    meta: "m",
    ban: "B",
    move: "M",
    clear: "U un-move",
    locate: "W",
    quiet: "Q",
    verbose: "V",
    force: "f",
  },
};

export const crmResource: Tool = ({ words: args, resource }, facts) => {
  const given = readOptions(args, OPTIONS);
  if (typeof given === "string")
    return fail(
      EXIT.usage,
      `crm_resource: ${given}. Systole knows the options that resource agents use; for yourself use "systole resource".`,
    );
  const id = given.get("resource") ?? resource ?? "";
  const place = findResource(facts.cib, id);
  if ("refused" in place) return fail(EXIT.notFound, `crm_resource: ${place.refused}`);
  if (given.has("locate")) return locate(facts, place.element.attributes["id"] ?? id);
  const moved = move(facts.cib, id, given);
  if (moved !== undefined) return changeResult(moved, "move");
  const kind = given.has("utilization") ? "utilization" : given.has("meta") ? "meta_attributes" : "instance_attributes";
  const home: OptionTarget = { owner: place.element, path: place.path, set: kind, newSetId: `${id}-${kind}` };
  return parameter(facts.cib, id, home, given);
};

function parameter(cib: Element, id: string, home: OptionTarget, given: GivenOptions): ToolResult {
  const [queried, wanted, unwanted] = ["get-parameter", "set-parameter", "delete-parameter"].map((name) =>
    given.get(name),
  );
  if (queried !== undefined) {
    const value = readOption(home, queried);
    return value === undefined
      ? { code: EXIT.ok, err: `Attribute '${queried}' not found for '${id}'\n` }
      : printLine(value);
  }
  if (wanted !== undefined) {
    const edits = setOption(cib, home, wanted, given.get("parameter-value") ?? "");
    // Values that the operator configured stay in the configuration file, because a new cluster needs them. Utilization is measured.
    const isOwn = given.has("utilization") || (!given.has("meta") && readOption(home, wanted) === undefined);
    return changeResult(
      { edits: isOwn ? markedEdits(cib, edits) : edits, summary: "", notes: [] },
      `set ${wanted} of ${id}`,
    );
  }
  if (unwanted !== undefined)
    return changeResult({ edits: deleteOption(home, unwanted), summary: "", notes: [] }, `delete ${unwanted} of ${id}`);
  return fail(EXIT.usage, "crm_resource: Give what to do with the resource, such as --get-parameter.");
}

function move(cib: Element, id: string, given: GivenOptions): EditResult | undefined {
  const node = given.get("node");
  if (given.has("ban")) return moveEdits(cib, id, node === undefined ? {} : { from: node });
  if (given.has("move")) return moveEdits(cib, id, node === undefined ? {} : { to: node });
  return given.has("clear") ? clearEdits(cib, id, node) : undefined;
}

function changeResult(result: EditResult, why: string): ToolResult {
  if ("refused" in result) return fail(EXIT.error, `crm_resource: ${result.refused}`);
  if (result.edits.length === 0) return { code: EXIT.ok };
  return { code: EXIT.ok, effect: { kind: "change", edits: result.edits, why } };
}

function locate({ cib, epochMs }: ToolFacts, id: string): ToolResult {
  const active = activitiesOf(clusterStatus(cib, undefined, { epochMs }).resources, id);
  if (active.length === 0) return { code: EXIT.ok, err: `resource ${id} is NOT running\n` };
  return printLine(
    active
      .map(({ node, role }) => `resource ${id} is running on: ${node}${role === "Promoted" ? " Promoted" : ""}`)
      .join("\n"),
  );
}

function activitiesOf(resources: readonly ResourceStatus[], id: string): Activity[] {
  return resources.flatMap((resource) => {
    const own = resource.activities.filter(({ role }) => role !== "Stopped");
    return [
      ...(resource.id === id ? own : []),
      ...activitiesOf(resource.members, resource.id === id ? (resource.members[0]?.id ?? "") : id),
    ];
  });
}
