// Before a planned switchover: asks the promoted instance whether it agrees. Nothing has been changed at that point.

import type { ApiClient } from "../../api/client.ts";
import { EXIT, SystoleError } from "../../host/errors.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/members.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { type NamedTarget, type Promoted, type Switchover, switchoversOf } from "../../services/switchovers.ts";
import { askAgent, describeAgent } from "../agent-requests.ts";
import { CliFailure, refused } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { type Author, authorOf, type ChangeOptions, preview, queryCib } from "../session.ts";
import { editNodeState, withTransientAttribute } from "../simulate/status-edit.ts";

/** Includes the wait for a monitor that is running. */
const VETO_TIMEOUT_MS = 30_000;
const FORCE = "To go ahead without this check, at the risk of losing data, add --force.";

export interface VetoFlags {
  readonly force?: true;
}

/** The author of a change that agents may veto. They are asked after the person, who may take minutes to answer. */
export function authorWithVeto(
  io: CliIo,
  options: ChangeOptions & VetoFlags,
  named?: () => NamedTarget | undefined,
): Author {
  const author = authorOf(io, options);
  if (options.force) return author;
  return {
    ...author,
    async agree(client, now, next) {
      await author.agree?.(client, now, next);
      const cib = author.agree === undefined ? now : (await queryCib(client)).cib;
      await refuseIfVetoed(io, client, cib, withConfigurationOf(next, cib), named?.());
    },
  };
}

/** For --plan of such a change: a veto is a warning, and the plan is still shown. */
export async function previewWithVeto(
  io: CliIo,
  options: ChangeOptions & VetoFlags,
  client: ApiClient,
  make: (cib: Element) => EditResult,
  named?: () => NamedTarget | undefined,
): Promise<undefined> {
  const check = async (now: Element, next: Element): Promise<void> => {
    try {
      await refuseIfVetoed(io, client, now, next, named?.());
    } catch (error) {
      if (error instanceof CliFailure) io.err(`Without --plan, this would be refused: ${error.message}\n`);
      else if (error instanceof SystoleError && error.code === "not-allowed")
        io.err("The agents were not asked whether they veto this: only operators may ask them.\n");
      else throw error;
    }
  };
  return await preview(io, options, client, make, options.force ? undefined : check);
}

function withConfigurationOf(next: Element, cib: Element): Element {
  const configuration = childNamed(next, "configuration");
  return {
    ...cib,
    children: cib.children.map((child) => (child.name === configuration?.name ? configuration : child)),
  };
}

/** Before the node that answers is told to stop. @throws CliFailure as `refuseIfVetoed` */
export async function refuseIfStopIsVetoed(io: CliIo, client: ApiClient, cib: Element): Promise<void> {
  const since = `${Math.floor(Date.now() / 1000)}`;
  const next = editNodeState(cib, client.hello.node, (state) => withTransientAttribute(state, "shutdown", since));
  await refuseIfVetoed(io, client, cib, next);
}

/** @throws CliFailure `vetoed`, or `veto-unknown` if an agent that has a veto could not be asked */
async function refuseIfVetoed(
  io: CliIo,
  client: ApiClient,
  cib: Element,
  next: Element,
  named?: NamedTarget,
): Promise<void> {
  const promoted = await promotedWithVeto(client, clusterStatus(cib).resources);
  if (promoted.length === 0) return;
  // The scheduler is large.
  const { scheduleNow } = await import("./cib-plan.ts");
  for (const switchover of switchoversOf(cib, next, promoted, scheduleNow, named)) await ask(io, client, switchover);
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

async function ask(io: CliIo, client: ApiClient, { resource, node, target }: Switchover): Promise<void> {
  const call = { verb: "veto", ...given({ target }) } as const;
  const outcome = await askAgent(io, client, { resource, node, call, timeoutMs: VETO_TIMEOUT_MS });
  if (outcome.outcome === "done") return;
  const what = target === undefined ? "be demoted" : `hand over to ${target}`;
  const reason = outcome.reason.replace(/\.?$/, ".");
  if (outcome.code === "node-too-old") {
    io.err(`"${resource}" on ${node} was not asked whether it can ${what}: ${reason}\n`);
  } else if (outcome.code === "agent-refused") {
    throw refused("vetoed", `"${resource}" on ${node} refuses to ${what}: ${reason} Nothing was changed. ${FORCE}`);
  } else {
    const text = `It could not be checked whether "${resource}" on ${node} can safely ${what}: ${reason} Nothing was changed; try again. ${FORCE}`;
    throw new CliFailure("veto-unknown", EXIT.unavailable, text);
  }
}
