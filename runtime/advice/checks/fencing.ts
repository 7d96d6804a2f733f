// Finds the problems of fence devices: in what they have just read, and in their configuration.

import { commandLine } from "../../model/command-line.ts";
import { named, sentence } from "../../model/status/format.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { fencingRisksOf, type NodeReadiness } from "../forecast/fencing-readiness.ts";
import type { Problem } from "../problem.ts";
import { FENCE_RISKS } from "../table/fencing.ts";
import { faultProblem, isKeyOf, problem } from "../table.ts";

/**
 * The problems that the devices' readings show. There are none while fencing is disabled, because no device is used.
 */
export function deviceProblems({ fencing }: ClusterStatus, ratings: readonly NodeReadiness[]): Problem[] {
  if (!fencing.enabled) return [];

  return ratings.flatMap(({ node, devices }) =>
    devices
      .flatMap((device) => deviceFailures(node, device))
      .map((text) => faultProblem({ code: "fence-device", node, text, command: commandLine("fencing") })),
  );
}

function deviceFailures(node: string, { id, machine, readings }: NodeReadiness["devices"][number]): string[] {
  if (machine === "other") return [`${id} would switch another machine instead of ${node}.`];

  return readings
    .filter(({ isFaulty }) => isFaulty)
    .map(({ result, from, problem: cause }) =>
      result === "off"
        ? `${id} reads "off" although ${node} runs.`
        : sentence(`${id} cannot read ${node} from ${named(from)}: ${cause ?? "it does not know the power state"}`),
    );
}

/** The weaknesses of devices that work now. */
export function fencingRisks(report: StatusReport): Problem[] {
  return fencingRisksOf(report).flatMap(({ code, text }) => (isKeyOf(FENCE_RISKS, code) ? problem(code, text) : []));
}
