// Finds where the output of a resource can be read, and explains where it cannot.

import type { Element } from "../../kernel/cib/element.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import {
  agentOf,
  baseId,
  type ConfiguredResource,
  primitivesOf,
  readParameters,
  readResource,
} from "../../model/cib/resources.ts";
import { findAnyNode, findResource } from "../../model/edits/plan.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { KINDS } from "../../model/plugin-kinds.ts";
import { traitsOf, traitValues } from "../../model/plugins/traits.ts";
import { unitOfResource } from "../../model/unit-dependencies.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import { localZone } from "../../os/time-zone.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { OUTPUT_LIMITS } from "../../protocol/peer/output.ts";
import { isConnected, remoteStates } from "../../services/remote/node-state.ts";
import type { Connection } from "../connection.ts";
import { queryReport } from "../session.ts";

/** Says what is missing from the lines, and why. */
export interface LogNotice {
  readonly code: "no-output" | "output-skipped" | "file-unreadable" | "not-member" | "no-answer";
  readonly node?: string;
  readonly resource?: string;
  readonly text: string;
}

export interface LogSources {
  readonly nodes: readonly string[];
  /** The primitives that may have output. */
  readonly resources: readonly string[];
  /** Where the output of the other primitives is. */
  readonly notices: readonly LogNotice[];
  /** The error for an id that is not configured. The output of a deleted resource is kept for some days. */
  readonly unknown?: string;
}

/** @throws SystoleError `no-output` if Systole keeps the output of none of its primitives */
export async function findSources(connection: Connection, id: string, node: string | undefined): Promise<LogSources> {
  const { cib, nodes: all, epochMs } = await queryReport(connection);
  const nodes = node === undefined ? all.map(({ name }) => name) : [orThrow(findAnyNode(cib, node)).name];
  const place = findResource(cib, id);
  if ("refused" in place) return { nodes, resources: [id], notices: [], unknown: place.refused };

  const { kept, notices } = sortPrimitives(cib, place.element, epochMs);
  if (kept.length === 0)
    throw new SystoleError("no-output", notices.map(({ text }) => text).join(" ") || `"${id}" has no members.`);
  if (kept.length > OUTPUT_LIMITS.instances)
    throw new SystoleError("usage", `"${id}" has more than ${OUTPUT_LIMITS.instances} members. Name one of them.`);

  const instanceNumber = id.slice(baseId(id).length);
  const remotes = node === undefined ? remoteHosts(cib, kept) : [];
  return {
    nodes: [...nodes, ...remotes],
    resources: kept.map((primitive) => `${primitive}${instanceNumber}`),
    notices,
  };
}

/** The primitives in a resource whose output Systole can read, and notices about output that may be elsewhere. */
export function sortPrimitives(cib: Element, resource: Element, epochMs: number) {
  const configuration = configurationAt(cib, momentAt(epochMs, localZone));
  const kept: string[] = [];
  const notices: LogNotice[] = [];

  if (resource.name === "bundle") {
    const id = resource.attributes["id"] ?? "";
    const text = `Podman keeps the output of the containers of "${id}". Run on a replica's node, for example: podman logs ${id}-podman-0`;
    notices.push({ code: "no-output", resource: id, text });
  }

  for (const primitive of primitivesOf(readResource(configuration, resource))) {
    const text = whereElse(primitive, configuration);
    if (hasPlugin(primitive) || unitOfResource(primitive, configuration) !== undefined) kept.push(primitive.id);
    if (text !== undefined) notices.push({ code: "no-output", resource: primitive.id, text });
  }
  return { kept, notices };
}

/** Whether the agent is a plugin. Systole keeps a plugin's own log lines, wherever the output of its service goes. */
function hasPlugin({ config }: ConfiguredResource): boolean {
  return (KINDS["resource-agent"].usedBy(config) ?? KINDS["fence-device"].usedBy(config)) !== undefined;
}

/** Tells where to find the output of a service that Systole does not capture. Undefined if it does capture it. */
function whereElse(primitive: ConfiguredResource, configuration: Configuration): string | undefined {
  const { id } = primitive;
  const agent = agentOf(primitive);
  const traits = traitsOf(agent, configuration);
  const parameters = readParameters(primitive, configuration.input);

  const unit = unitOfResource(primitive, configuration);
  // For the nodes below `FEATURES.journals`.
  if (unit !== undefined)
    return `No node has shown a journal of "${id}". If it has run on a node with 0.4.0, run there: journalctl -u ${unit}`;

  const [container = id] = traitValues(traits, "containerParameter", parameters);
  if (traits.containerParameter !== undefined)
    return `Podman keeps the output of "${id}". Run on its node: podman logs ${container}`;

  if (hasPlugin(primitive)) return undefined;
  return `Systole keeps no output of "${id}", because it does not start the services of ${agent} itself. The messages of the agent are in each node's log: journalctl -u systole`;
}

export function nodeNotice(node: string, state: Exclude<ApiResult<"resource-output">["state"], "answered">): LogNotice {
  const missing = "so its output is missing";
  switch (state) {
    case "absent":
      return { code: "not-member", node, text: `${node} is not online, ${missing}.` };
    case "silent":
      return { code: "no-answer", node, text: `${node} did not respond in time, ${missing}.` };
  }
}

/** The error for a resource of which nothing could be read. */
export function noOutput(id: string, sources: LogSources, problems: readonly LogNotice[]): SystoleError {
  const details = [...problems, ...sources.notices].map(({ text }) => text);
  if (sources.unknown !== undefined) return new SystoleError("not-found", sources.unknown, { details });

  const [problem] = problems;
  if (problem !== undefined && problem.code !== "output-skipped")
    return new SystoleError(problem.code, `No output of "${id}" could be read.`, { details });

  const isElsewhere = (resource: string) => sources.notices.some((notice) => notice.resource === baseId(resource));
  if (sources.resources.every(isElsewhere)) return new SystoleError("no-output", details.join(" "));

  const where = sources.nodes.length === 1 ? sources.nodes.join() : "any node";
  const text = `"${id}" has no output on ${where}: it has not been started there, or its agent starts no daemon and has logged nothing.`;
  return new SystoleError("no-output", text, { details });
}

/** The exit codes of a probe that has failed, and whose agent may have logged why. */
const UNREADABLE_CODES: ReadonlySet<string | undefined> = new Set([`${OCF.genericError}`, `${OCF.unknown}`]);

/**
 * The connected remote nodes that have run one of the primitives, or failed to probe it. There may be hundreds of
 * others.
 */
function remoteHosts(cib: Element, primitives: readonly string[]): string[] {
  const hasRun = ({ attributes, children }: Element): boolean =>
    primitives.includes(baseId(attributes["id"] ?? "")) &&
    children.some(
      ({ attributes: entry }) =>
        entry["operation"] !== "monitor" || entry["interval"] !== "0" || UNREADABLE_CODES.has(entry["rc-code"]),
    );
  const states = remoteStates(cib).filter((state) => isConnected(state) && historiesOf(state).some(hasRun));
  return states.flatMap(({ attributes }) => attributes["id"] ?? []);
}
