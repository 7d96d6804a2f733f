// Renders the cluster status for a terminal. `status`, `status --watch` and the demo share it; the wording comes from
// runtime/model/status/.

import { clusterRemarks } from "../../advice/checks/cluster.ts";
import { readinessLines } from "../../advice/forecast/readiness.ts";
import { evidenceLines } from "../../advice/forecast/readiness-evidence.ts";
import { attributeRows } from "../../model/status/attributes.ts";
import { FAILOVER_FAILS } from "../../model/status/fault-codes.ts";
import {
  clockTime,
  eventTone,
  failedOperationTexts,
  failureText,
  formatFencing,
  formatQuorum,
  inFlightText,
  leftBehindText,
  moveText,
  nodeLabel,
  type StatusLabel,
  type StyledText,
  transitionText,
} from "../../model/status/format.ts";
import { isConnection, isRemote } from "../../model/status/kinds.ts";
import {
  degradations,
  degradationText,
  instanceText,
  instanceWarnings,
  unknownStateTexts,
  warningText,
} from "../../model/status/reports.ts";
import { resourceKind, resourceLabel } from "../../model/status/resource-label.ts";
import type { ClusterStatus, NodeStatus, ResourceStatus } from "../../model/status/schema.ts";
import { columns, line, type RenderOptions, type Span, span, wrap } from "./text.ts";

export type { RenderOptions } from "./text.ts";

/** Display limits. The JSON output has all entries. */
const MAX_EVENTS = 8;
const MAX_FAILURES = 12;
const MAX_FENCINGS = 5;
const MAX_ATTRIBUTES = 10;
/** Beyond this, the remote nodes that need no attention share one line. */
const MAX_REMOTE_ROWS = 8;

type Glyphs = Readonly<Record<StatusLabel["sign"], string>>;

const UNICODE: Glyphs = { good: "●", idle: "○", bad: "✖", busy: "◐", open: "▾" };
const ASCII: Glyphs = { good: "*", idle: "-", bad: "X", busy: "~", open: "+" };

/**
 * Renders the status as lines that fit `options.width`. `isFull` adds all remote nodes, their connections, all node
 * attributes, and the full reason for a missing quorum.
 */
export function renderStatus(status: ClusterStatus, options: RenderOptions, isFull = false): string[] {
  const wrapped = ({ text, tone }: StyledText) => wrap(text, "  ", options, tone);
  const warning = (text: string) => wrap(text, "  ", options, "warn");

  return [
    headline(status, options),
    ...clusterRemarks(status, isFull).flatMap(wrapped),
    "",
    heading("Nodes", options),
    ...nodeRows(
      status.nodes.filter((node) => !isRemote(node)),
      options,
    ),
    ...section("Remote nodes", options, renderRemoteNodes(status.nodes.filter(isRemote), options, isFull)),
    "",
    ...renderResources(isFull ? status : withoutConnections(status), options),
    ...section("Failover", options, failoverLines(status).flatMap(wrapped)),
    ...section("Node attributes", options, renderAttributes(status, options, isFull)),
    ...section("Failures", options, [
      ...failedOperationTexts(status.failedOperations)
        .slice(0, MAX_FAILURES)
        .flatMap((text) => wrap(text, "  ", options, "bad")),
      ...status.failures
        .slice(0, MAX_FAILURES)
        .map((failure) => failureText(failure, status.epochMs))
        .flatMap(wrapped),
    ]),
    ...section(
      "Left behind",
      options,
      status.leftBehind.map((entry) => leftBehindText(entry, status.epochMs)).flatMap(warning),
    ),
    ...section("Fencing", options, status.fencingHistory.slice(-MAX_FENCINGS).map(formatFencing).flatMap(wrapped)),
    ...section("Under way", options, renderInFlight(status, options)),
    ...section("Plugins", options, pluginNotes(status).flatMap(wrapped)),
    ...section("Problems", options, status.problems.flatMap(warning)),
    ...section("Advice", options, status.advice === undefined ? [] : wrap(status.advice, "  ", options)),
    ...section("Recent", options, renderEvents(status.events, options)),
  ];
}

function failoverLines({ readiness, epochMs }: ClusterStatus): StyledText[] {
  if (readiness === undefined) return [];

  // That a failover would fail is said by the verdict already, so that problem is not listed again.
  const unconfirmed = readiness.unconfirmed?.filter(({ code }) => code !== FAILOVER_FAILS) ?? [];
  return [
    ...readinessLines(readiness),
    ...unconfirmed.slice(0, MAX_FAILURES).map(({ text }): StyledText => ({ text, tone: "warn" })),
    ...evidenceLines(readiness.evidence, epochMs),
  ];
}

/** Notes on the full-trust plugins and drop-ins of the local node. */
function pluginNotes({ plugins, localNode = "this node" }: ClusterStatus): StyledText[] {
  const { fullTrust = [], dropIns = [] } = plugins ?? {};
  return [
    ...fullTrust.map(
      (plugin): StyledText => ({
        text: `${plugin} has full trust on ${localNode}: it runs outside the sandbox.`,
        tone: "plain",
      }),
    ),
    ...dropIns.map(({ text }): StyledText => ({ text, tone: "warn" })),
  ];
}

function heading(text: string, options: RenderOptions): string {
  return line([span(text, "bold")], options);
}

/** Empty if there are no lines. */
function section(title: string, options: RenderOptions, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", heading(title, options), ...lines];
}

function glyph(sign: StatusLabel["sign"], options: RenderOptions): string {
  return (options.unicode ? UNICODE : ASCII)[sign];
}

function headline(status: ClusterStatus, options: RenderOptions): string {
  const separator = span(options.unicode ? "  ·  " : "  |  ", "dim");
  const { text, tone } = formatQuorum(status);
  const parts = [
    span(status.cluster === "" ? "Cluster" : `Cluster ${status.cluster}`, "bold"),
    separator,
    span(text, tone),
    separator,
    span(status.coordinator === undefined ? "no coordinator yet" : `coordinator ${status.coordinator}`),
  ];
  return line(parts, options);
}

/**
 * Hides the connection resources of remote nodes, since the node's own row says the same. A connection that is
 * unmanaged or in maintenance is still shown.
 */
function withoutConnections(status: ClusterStatus): ClusterStatus {
  return {
    ...status,
    resources: status.resources.filter(
      (resource) => !isConnection(resource) || !resource.managed || resource.maintenance,
    ),
  };
}

function renderRemoteNodes(nodes: readonly NodeStatus[], options: RenderOptions, isFull: boolean): string[] {
  const isWell = (node: NodeStatus): boolean => nodeLabel(node).tone === "good";
  const well = nodes.filter(isWell);
  if (isFull || nodes.length <= MAX_REMOTE_ROWS || well.length < 2) return nodeRows(nodes, options);

  const running = well.reduce((sum, node) => sum + node.running, 0);
  const summary = `${glyph("good", options)} ${well.length} of ${nodes.length} are online, with ${running} running. "systole status --full" lists them.`;
  return [
    ...nodeRows(
      nodes.filter((node) => !isWell(node)),
      options,
    ),
    ...wrap(summary, "  ", options, "good"),
  ];
}

function nodeRows(nodes: readonly NodeStatus[], options: RenderOptions): string[] {
  const rows = nodes.map((node): Span[] => {
    const { sign, text, tone, nameTone } = nodeLabel(node);
    const isInDoubt = node.state === "unclean" || (isRemote(node) && ["pending", "offline"].includes(node.state));
    const running = node.leftRunning === undefined ? node.running : 0;
    return [
      span(`  ${glyph(sign, options)} ${node.name}`, nameTone),
      span(text, tone),
      span(running === 0 ? "" : `${running} ${isInDoubt ? "in doubt" : "running"}`, "dim"),
      span(node.version ?? "", "dim"),
    ];
  });
  return columns(rows, "   ", options);
}

/** One line per attribute, however many nodes there are. */
function renderAttributes({ nodes }: ClusterStatus, options: RenderOptions, isFull: boolean): string[] {
  const rows = attributeRows(nodes, isFull);
  if (isFull)
    return rows.flatMap(({ name, text }) => [line([span(`  ${name}`)], options), ...wrap(text, "    ", options)]);
  const cells = rows.slice(0, MAX_ATTRIBUTES).map(({ name, text }) => [span(`  ${name}`), span(text)]);
  const more = `${rows.length - cells.length} more: "systole status --full" shows all`;
  return [...columns(cells, "   ", options), ...(rows.length > cells.length ? wrap(more, "  ", options, "dim") : [])];
}

/** The tree of resources with the reports of their monitors, why instances are degraded, and their warnings. */
export function renderResources(status: ClusterStatus, options: RenderOptions): string[] {
  const rows = status.resources.flatMap((resource) => resourceRows(resource, 1, options));
  if (rows.length === 0) rows.push({ cells: [span("  none configured", "dim")], reports: [] });
  const lines = columns(
    rows.map(({ cells }) => cells),
    "   ",
    options,
  );
  const texts = [...degradations(status.resources).map(degradationText), ...unknownStateTexts(status.resources)];
  const reasons = texts.flatMap((text) => wrap(text, "  ", options, "warn"));
  const warnings = instanceWarnings(status.resources).flatMap((facts) =>
    wrap(warningText(facts), "  ", options, "warn"),
  );
  return [
    heading("Resources", options),
    ...lines.flatMap((text, at) => [text, ...(rows[at]?.reports ?? [])]),
    ...section("Degraded", options, reasons),
    ...section("Warnings", options, warnings),
  ];
}

interface ResourceRow {
  readonly cells: readonly Span[];
  /** Finished lines below the row, outside of its columns. */
  readonly reports: readonly string[];
}

function resourceRows(resource: ResourceStatus, depth: number, options: RenderOptions): ResourceRow[] {
  const { sign, text, tone, nameTone } = resourceLabel(resource);
  const name = `${"  ".repeat(depth)}${glyph(sign, options)} ${resource.id}`;
  const reports = resource.activities
    .flatMap((activity) => instanceText(activity) ?? [])
    .flatMap((report) => wrap(report, "  ".repeat(depth + 2), options));
  return [
    { cells: [span(name, nameTone), span(resourceKind(resource), "dim"), span(text, tone)], reports },
    ...resource.members.flatMap((member) => resourceRows(member, depth + 1, options)),
  ];
}

function renderInFlight({ transition, inFlight }: ClusterStatus, options: RenderOptions): string[] {
  return [
    ...(transition === undefined ? [] : wrap(transitionText(transition), "  ", options)),
    ...(transition?.moves ?? []).flatMap((move) => wrap(moveText(move), "  ", options)),
    ...inFlight.map((call) => line([span(`  ${inFlightText(call)}`)], options)),
  ];
}

export function renderEvents(events: ClusterStatus["events"], options: RenderOptions): string[] {
  return events
    .slice(-MAX_EVENTS)
    .map((event) => line([span(`  ${clockTime(event.epochMs)} `, "dim"), span(event.text, eventTone(event))], options));
}
