// Before a planned switchover: asks the promoted instance whether it agrees. Nothing has been changed at that point.

import type { ApiClient } from "../../../client/connection.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import type { ResourceStatus } from "../../../model/status/schema.ts";
import { clusterStatus } from "../../../model/status.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { type NamedTarget, type Promoted, type Switchover, switchoversOf } from "../../../services/switchovers.ts";
import { askAgent, describeAgent } from "../../agent-requests.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { FORCE_SWITCHOVER } from "../../options.ts";

/** Includes the wait for a monitor that is running. */
const VETO_TIMEOUT_MS = 30_000;

export interface VetoOptions {
  /** Nobody is asked. */
  readonly forceSwitchover?: true;
  /** The flag for that in the help of this command (`offerForce`). */
  readonly forceFlag?: string;
  /** Where the operator wants a resource promoted. */
  readonly namedTarget?: () => NamedTarget | undefined;
  /** Only show what would happen. */
  readonly plan?: true;
}

/** @throws CliFailure `vetoed`, or `veto-unknown` if an agent that has a veto could not be asked */
export async function refuseIfVetoed(
  io: CliIo,
  options: VetoOptions,
  client: ApiClient,
  cib: Element,
  next: Element,
): Promise<void> {
  if (options.forceSwitchover) return;
  const promoted = await promotedWithVeto(client, clusterStatus(cib).resources);
  if (promoted.length === 0) return;
  // The scheduler is large.
  const { scheduleNow } = await import("../cib/plan.ts");
  for (const switchover of switchoversOf(cib, next, promoted, scheduleNow, options.namedTarget?.()))
    await ask(io, options, client, switchover);
}

/** For --plan: a veto is a warning, and the plan is still shown. */
export async function warnIfVetoed(
  io: CliIo,
  options: VetoOptions,
  client: ApiClient,
  cib: Element,
  next: Element,
): Promise<void> {
  try {
    await refuseIfVetoed(io, { ...options, plan: true }, client, cib, next);
  } catch (error) {
    if (error instanceof CliFailure) io.err(`This change would be refused: ${error.message}\n`);
    else if (error instanceof SystoleError && error.code === "not-allowed")
      io.err("The agents were not asked whether they veto this: only operators may ask them.\n");
    else throw error;
  }
}

/** Agents without a veto are not asked, so that one that is busy holds nothing up. */
async function promotedWithVeto(client: ApiClient, resources: readonly ResourceStatus[]): Promise<Promoted[]> {
  const found: Promoted[] = [];
  for (const { id, agent, activities, members } of resources) {
    found.push(...(await promotedWithVeto(client, members)));
    const healthy = activities.filter(({ role, failed, unclean }) => role === "Promoted" && !failed && !unclean);
    if (healthy.length === 0 || !agent?.startsWith("ocf:systole:")) continue;
    const description = await describeAgent(client, agent);
    // An agent that this node cannot load may have a veto where it runs.
    if (description !== undefined && !description.verbs.includes("veto")) continue;
    found.push(...healthy.map(({ node }) => ({ resource: id, node })));
  }
  return found;
}

async function ask(io: CliIo, options: VetoOptions, client: ApiClient, switchover: Switchover): Promise<void> {
  const { resource, node, target } = switchover;
  const call = { verb: "veto", ...given({ target, isPreview: options.plan }) } as const;
  const outcome = await askAgent(io, client, { resource, node, call, timeoutMs: VETO_TIMEOUT_MS });
  if (outcome.outcome === "done") return;
  const what = demotionText(switchover);
  const force = `To go ahead without this check, at the risk of losing data, add ${options.forceFlag ?? FORCE_SWITCHOVER}.`;
  const reason = outcome.reason.replace(/\.?$/, ".");
  if (outcome.code === "node-too-old") {
    io.err(`"${resource}" on ${node} was not asked whether it can ${what}: ${reason}\n`);
  } else if (outcome.code === "agent-refused") {
    throw refused("vetoed", `"${resource}" on ${node} refuses to ${what}: ${reason} Nothing was changed. ${force}`);
  } else {
    const text = `It could not be checked whether "${resource}" on ${node} can safely ${what}: ${reason} Nothing was changed; try again. ${force}`;
    throw new CliFailure("veto-unknown", EXIT.unavailable, text);
  }
}

function demotionText({ node, target }: Switchover): string {
  if (target === undefined) return "be demoted";
  return target === node ? "be demoted and promoted again" : `hand over to ${target}`;
}
