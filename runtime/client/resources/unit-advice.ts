// What systemd says about the unit of a new resource: its timeouts, and what else can start it.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { traitsOf, unitNameOf } from "../../model/plugins/traits.ts";
import { type UnitRelations, untiedUnits } from "../../model/unit-dependencies.ts";
import { formatInterval, parseIntervalMs } from "../../model/values/duration.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Agent } from "../agents.ts";
import type { Connection } from "../connection.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";

type Inspections = ApiResult<"unit-inspect">["nodes"];

/**
 * The factor from a unit's timeout to the operation's. The agent kills the service at 80% of a stop's timeout, and
 * systemd's own timeout has to expire first.
 */
const MARGIN = 1.25;
const ROUNDING_MS = 10_000;

export interface UnitAdvice {
  readonly timeouts: Agent["timeouts"];
  readonly warnings: readonly string[];
  readonly relations?: UnitRelations;
}

interface NewUnit {
  readonly id: string;
  readonly agent: Agent;
  readonly params: readonly (readonly [string, string])[];
  /** The nodes that may run it; empty for all. */
  readonly on: readonly string[];
}

function adviceFrom(nodes: Inspections, { id, agent }: NewUnit, escalationMs: number): UnitAdvice {
  const timeouts = { ...agent.timeouts };
  const warnings: string[] = [];

  for (const operation of ["start", "stop"] as const) {
    const unitMs = Math.max(0, ...nodes.map((node) => node[`${operation}TimeoutMs`] ?? 0));
    const wantedMs = Math.ceil((unitMs * MARGIN) / ROUNDING_MS) * ROUNDING_MS;
    if (wantedMs <= parseIntervalMs(timeouts[operation])) continue;

    if (wantedMs < escalationMs) timeouts[operation] = `${wantedMs / 1_000}s`;
    else
      warnings.push(
        `Warning: systemd gives the ${operation} of "${id}" ${formatInterval(unitMs)}, which is too long for shutdown-escalation, so the cluster does not take that timeout. To set one: systole resource update ${id} --op "${operation} timeout=DURATION"`,
      );
  }

  const found = nodes.flatMap(({ node, findings }) => findings.map((finding) => ({ node, ...finding })));
  for (const [text, same] of groupBy(found, (finding) => `${finding.text} Run there: ${finding.command}`))
    warnings.push(`Warning: on ${same.map(({ node }) => node).join(", ")}, ${text}`);

  const relations = {
    pulledIn: nodes.flatMap(({ pulledIn }) => pulledIn),
    pulledBy: nodes.flatMap(({ pulledBy }) => pulledBy),
  };
  return { timeouts, warnings, relations };
}

/**
 * Warns of units that depend on each other without matching constraints between their resources. `cib` has the new
 * resource.
 */
export function dependencyWarnings(cib: Element, id: string, { relations }: UnitAdvice): string[] {
  const found = relations === undefined ? [] : untiedUnits(cib, id, relations, momentNow());
  return found.map(({ text, command }) => `Warning: ${text} Run: ${command}`);
}

/**
 * Asks the nodes about the resource's unit. Without a unit, or if no node answers, returns the agent's own timeouts.
 */
export async function unitAdvice(connection: Connection, cib: Element, resource: NewUnit): Promise<UnitAdvice> {
  const { id, agent, params, on } = resource;
  const unit = unitNameOf(agent.attributes, traitsOf(agent.reference, cib), params);
  if (unit === undefined) return { timeouts: agent.timeouts, warnings: [] };

  // This is only advice, so a refusal must not fail the change: the user may not be allowed to run agents.
  const { nodes } = await connection
    .call("unit-inspect", { unit, resource: id }, { timeoutMs: CHECKUP_TIMEOUT_MS })
    .catch((error: unknown) => {
      if (error instanceof SystoleError) return { nodes: [] };
      throw error;
    });

  const allowed = nodes.filter(({ node }) => on.length === 0 || on.includes(node));
  return adviceFrom(allowed, resource, propertiesIn(configurationAt(cib, momentNow())).shutdownEscalationMs);
}
