// crm_resource --move, --ban and --clear, with the constraints that Pacemaker writes. `systole resource clear` deletes
// them, too.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { CONSTRAINTS, configSection } from "../../model/cib/sections.ts";
import { clearEdits } from "../../model/edits/move.ts";
import { putConstraint } from "../../model/edits/plan.ts";
import { parseIsoDuration } from "../../model/values/duration.ts";
import { addDuration, formatInstant, parseInstant } from "../../model/values/iso8601.ts";
import { isPromotedRole } from "../../model/values/text.ts";
import { orThrow } from "../../os/errors.ts";
import { localZone } from "../../os/time-zone.ts";
import { ToolError } from "../exit-codes.ts";
import { failure, type Handler, type ResourceCall, type Step } from "./call.ts";
import type { Whereabouts } from "./state.ts";

interface Request {
  readonly resource: string;
  readonly promoted: boolean;
  /** The end of the lifetime. */
  readonly until: string | undefined;
}

const nowEpochSeconds = (): number => Math.floor(Date.now() / 1_000);

function endOfLifetime({ options }: ResourceCall): string | undefined {
  const text = options.get("lifetime");
  if (text === undefined) return undefined;
  const duration = parseIsoDuration(text);
  const epochSeconds = nowEpochSeconds();
  const end = duration === undefined ? 0 : addDuration({ epochSeconds, zoneMinutes: 0 }, duration);
  if (end > epochSeconds && parseInstant(formatInstant(end)) === end) return formatInstant(end);
  throw new ToolError("usage", `"${text}" is not a lifetime. Give one in ISO 8601, such as PT30M or P1D.`);
}

function constraint({ resource: rsc, promoted, until }: Request, node: string, kind: "prefer" | "ban"): CibEdit {
  const isBan = kind === "ban";
  const id = isBan ? `cli-ban-${rsc}-on-${node}` : `cli-prefer-${rsc}`;
  const common = { id, rsc, role: promoted ? "Promoted" : "Started" };
  const score = isBan ? "-INFINITY" : "INFINITY";
  if (until === undefined) return putConstraint(element("rsc_location", { ...common, node, score }));
  const partId = (part: string): string => (isBan ? `${id}-${part}` : `cli-prefer-${part}-${rsc}`);
  const rule = element("rule", { id: partId("rule"), score, "boolean-op": "and" }, [
    element("expression", { id: partId("expr"), attribute: "#uname", operation: "eq", value: node, type: "string" }),
    element("date_expression", { id: partId(isBan ? "lifetime" : "lifetime-end"), operation: "lt", end: until }),
  ]);
  return putConstraint(element("rsc_location", common, [rule]));
}

const lifetimeLines = ({ until }: Request): string[] => (until ? [`Migration will take effect until: ${until}`] : []);

function banStep(request: Request, node: string): Step {
  const { resource, promoted } = request;
  // pcs rewrites the first line.
  const warning = [
    `WARNING: Creating rsc_location constraint 'cli-ban-${resource}-on-${node}' with a score of -INFINITY for resource ${resource} on ${node}.`,
    `\t${resource} cannot ${promoted ? "be promoted" : "run"} on ${node}, even if no other node is left. To allow it again, use --clear.`,
  ];
  return { edits: [constraint(request, node, "ban")], lines: [...lifetimeLines(request), ...warning] };
}

/** Bans the resource from the only node where it is active, or else from the only node where it is promoted. */
function banCurrent(request: Request, { active, promoted }: Whereabouts): Step {
  const [node] = [active, promoted].find((nodes) => nodes?.length === 1) ?? [];
  if (node !== undefined) return banStep(request, node);
  // pcs matches the first sentence.
  const count = `Resource '${request.resource}' not moved: active in ${active.length} locations.`;
  throw new ToolError("usage", `${count} Name a node with --node.`);
}

/** Prefers the node and lifts a ban from it. `bansSource` also bans the node that the resource leaves. */
function moveStep(cib: Element, wanted: Request, node: string, where: Whereabouts, bansSource: boolean): Step {
  const request = { ...wanted, promoted: wanted.promoted && where.promoted !== undefined };
  // A promotable clone moves from where it is promoted, if it is promoted anywhere or --promoted is given.
  const current = (where.promoted?.length || request.promoted ? where.promoted : undefined) ?? where.active;
  const source = current.length === 1 ? current[0] : undefined;
  if (source === node) throw failure("exists");

  const lifted = orThrow(clearEdits(cib, request.resource, node)).edits.filter((edit) => !isPreference(edit));
  const ban = bansSource && source !== undefined ? banStep(request, source) : { edits: [], lines: [] };
  const ignored =
    wanted.promoted === request.promoted ? [] : [`${request.resource} is not promotable, so it is moved as a whole.`];
  return {
    edits: [...lifted, constraint(request, node, "prefer"), ...ban.edits],
    lines: [...ignored, ...lifetimeLines(request), ...ban.lines],
  };
}

const deletedId = (edit: CibEdit): string => (edit.edit === "delete" ? (edit.path.at(-1)?.id ?? "") : "");
const isPreference = (edit: CibEdit): boolean => deletedId(edit).startsWith("cli-prefer-");
const removalLines = (edits: readonly CibEdit[]) => edits.map((edit) => `Removing constraint: ${deletedId(edit)}`);

function apply(call: ResourceCall, summary: string, stepFor: (cib: Element) => Step): Promise<void> {
  return call.change((cib) => ({ summary, ...stepFor(cib) }));
}

/** --move and --ban. Agents ban themselves from a named node, so that case does not load the scheduler (state.ts). */
export const moveOrBan: Handler = async (call) => {
  const { options } = call;
  const command = options.last("move", "ban");
  const promoted = options.has("promoted");
  const until = endOfLifetime(call);
  const state = command === "ban" && options.has("node") ? undefined : await import("./state.ts");
  return apply(call, `${command} ${call.resourceId()}`, (cib) => {
    const request = { resource: call.wholeResourceId(cib), promoted, until };
    if (state === undefined) return banStep(request, call.requiredNode(cib));
    const node = call.node(cib);
    const where = state.whereabouts(cib, request.resource);
    return node === undefined ? banCurrent(request, where) : moveStep(cib, request, node, where, options.has("force"));
  });
};

export const clear: Handler = (call) => {
  const { options } = call;
  if (options.has("expired")) return apply(call, "clear expired moves", (cib) => clearExpired(cib, call));
  return apply(call, `clear ${call.resourceId()}`, (cib) => {
    const resource = call.wholeResourceId(cib);
    const node = call.node(cib);
    const forNode = new Set(orThrow(clearEdits(cib, resource, node)).edits.map(deletedId));
    const edits = orThrow(clearEdits(cib, resource)).edits.filter(
      (edit) => forNode.has(deletedId(edit)) || (options.has("force") && isPreference(edit)),
    );
    return { edits, lines: removalLines(edits) };
  });
};

function clearExpired(cib: Element, call: ResourceCall): Step {
  const resource = call.options.has("resource") ? call.wholeResourceId(cib) : undefined;
  const node = call.node(cib);
  const edits = childrenNamed(configSection(cib, "constraints"), "rsc_location").flatMap((location): CibEdit[] => {
    const rule = childNamed(location, "rule");
    const { id = "", rsc, role = rule?.attributes["role"] ?? "" } = location.attributes;
    const { operation, end = "" } = childNamed(rule, "date_expression")?.attributes ?? {};
    const fits =
      id.startsWith("cli-") &&
      rsc === (resource ?? rsc) &&
      (node === undefined || childNamed(rule, "expression")?.attributes["value"] === node) &&
      (!call.options.has("promoted") || isPromotedRole(role));
    const hasEnded =
      operation === "lt" && (parseInstant(end, localZone) ?? Number.POSITIVE_INFINITY) < nowEpochSeconds();
    return fits && hasEnded ? [{ edit: "delete", path: [...CONSTRAINTS, { name: location.name, id }] }] : [];
  });
  return { edits, lines: removalLines(edits) };
}
