// Renders `resource show`: a resource's configuration, constraints, state and failures.

import type {
  BundleDetails,
  OperationDetails,
  ResourceConfiguration,
  ResourceDetails,
} from "../../client/resources/details.ts";
import { failedOperationTexts, failureText } from "../../model/status/format.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { renderResources } from "./status.ts";
import { columns, line, type RenderOptions, span, wrap } from "./text.ts";

const TIMEOUT_FROM: Readonly<Record<OperationDetails["timeoutFrom"], string>> = {
  operation: "",
  agent: " (advised)",
  default: " (default)",
  "built-in": " (built in)",
};

export function renderDetails(details: ResourceDetails, status: ClusterStatus, screen: RenderOptions): string[] {
  const { state, parents, tags, constraints, fenceLevels, failures, failedOperations } = details;
  // The lines are not cut to the terminal's width, because a truncated value would be a wrong value.
  const options = { ...screen, width: Number.POSITIVE_INFINITY };
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ["", line([span(title, "bold")], options), ...lines];
  const facts = [
    ...(parents.length === 0 ? [] : [`Member of ${parents.join(", in ")}`]),
    ...(tags.length === 0 ? [] : [`Tags: ${tags.join(", ")}`]),
  ];

  return [
    ...configurationLines(details, "", options, facts),
    ...section(
      "Constraints",
      columns(
        constraints.map(({ id, text }) => [span(`  ${text}`), span(id, "dim")]),
        "  ",
        options,
      ),
    ),
    ...section(
      "Fence levels",
      fenceLevels.flatMap(({ target, level, devices }) =>
        wrap(`${target}, level ${level}: ${devices.join(" and ")}`, "  ", screen),
      ),
    ),
    ...section("State", state === undefined ? [] : renderResources({ ...status, resources: [state] }, screen).slice(1)),
    ...section("Failures", [
      ...failedOperationTexts(failedOperations).flatMap((text) => wrap(text, "  ", screen, "bad")),
      ...failures
        .map((failure) => failureText(failure, status.epochMs))
        .flatMap(({ text, tone }) => wrap(text, "  ", screen, tone)),
    ]),
  ];
}

function configurationLines(
  resource: ResourceConfiguration,
  indent: string,
  options: RenderOptions,
  facts: readonly string[] = [],
): string[] {
  const { id, kind, agent, description, parameters, conditionalParameters, meta, utilization, operations } = resource;
  const text = (content: string): string => line([span(`${indent}  ${content}`)], options);
  const pairs = (title: string, values: Readonly<Record<string, string>>): string[] => {
    const lines = Object.entries(values).map((pair) => text(`  ${pair.join("=")}`));
    return lines.length === 0 ? [] : [text(title), ...lines];
  };
  const rows = operations.map((operation) => operationCells(operation, `${indent}    `).map((cell) => span(cell)));

  return [
    line([span(`${indent}${id}`, "bold"), span(`  ${agent ?? kind}`, "dim")], options),
    ...[...(description === undefined ? [] : [description]), ...facts].map(text),
    ...(resource.bundle === undefined ? [] : bundleLines(resource.bundle).map(text)),
    ...pairs("Parameters", parameters),
    ...Object.entries(conditionalParameters).flatMap(([set, values]) =>
      pairs(`Parameters under the rule of ${set}`, values),
    ),
    ...pairs("Meta attributes", meta),
    ...pairs("Utilization", utilization),
    ...(rows.length === 0 ? [] : [text("Operations"), ...columns(rows, "  ", options)]),
    ...resource.members.flatMap((member) => configurationLines(member, `${indent}  `, options)),
  ];
}

function bundleLines({ addresses, firstAddress, ports = [], storage = [], ...options }: BundleDetails): string[] {
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((text) => `  ${text}`)];
  const settings = Object.entries(options).map((pair) => pair.join("="));
  const published = ports.map((entry) => {
    if (typeof entry === "number") return `${entry}`;
    return "range" in entry ? entry.range : `${entry.port}, inside ${entry.inside ?? entry.port}`;
  });
  const mounts = storage.map(({ source, target, perReplica, options: flags }) =>
    [`${source} at ${target}`, perReplica ? "a subdirectory for each replica" : [], flags ?? []].flat().join(", "),
  );
  return [
    ...section("Containers", settings),
    ...section("Addresses", addresses),
    ...section("Ports", published),
    ...section("Storage", mounts),
  ];
}

function operationCells(operation: OperationDetails, indent: string): string[] {
  const { name, intervalMs, role, timeoutMs, timeoutFrom, onFail, options } = operation;
  const which = [
    name,
    ...(name === "monitor" ? [`interval=${duration(intervalMs)}`] : []),
    ...(role ? [`role=${role}`] : []),
  ];
  const others = Object.entries(options).map((pair) => pair.join("="));
  return [
    `${indent}${which.join(" ")}`,
    `timeout=${duration(timeoutMs)}${TIMEOUT_FROM[timeoutFrom]}`,
    [`on-fail=${onFail}`, ...others].join(" "),
  ];
}

/** In the syntax of `--op`. */
function duration(milliseconds: number): string {
  return milliseconds % 1_000 === 0 ? `${milliseconds / 1_000}s` : `${milliseconds}ms`;
}
