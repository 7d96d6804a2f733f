// Asks the agents of promoted instances, before anything is changed, whether they veto a planned switchover or the stop
// of replicas that they need. A switchover is also vetoed if the cluster has refused a write, such as of a node
// attribute, by the resource's agent on a remote node.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { changesOnlyDrbdFences } from "../../model/records/drbd/fences.ts";
import { writeProblem } from "../../model/status/refused-writes.ts";
import type { Activity, ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { SystoleError } from "../../os/errors.ts";
import type { PeerAgentRequest } from "../../protocol/peer/agent-requests.ts";
import {
  type Promoted,
  type ReplicaStop,
  replicaStopsOf,
  type Switchover,
  switchoversOf,
} from "../../services/switchovers.ts";
import { type AgentCaller, callAgent, describeAgent } from "../agent-requests.ts";
import type { Goal } from "../wait/goal.ts";
import { askThrough, findingsOf, refuseDoubles, withStatusOf } from "./resumption.ts";
import type { PreviewOptions } from "./types.ts";

/** Includes the wait for a monitor that is running. */
const VETO_TIMEOUT_MS = 30_000;

/** What a promoted instance is asked. */
interface Question extends Promoted {
  readonly call: PeerAgentRequest["call"];
  /** The words that follow "refuses to" in the message. */
  readonly what: string;
  /** What the operator risks by overriding the veto. */
  readonly risk: string;
}

interface Vetoer extends Promoted {
  readonly verbs: readonly string[];
}

/** A promoted instance whose replicas may lack its data, because of a refused write. */
interface Endangered extends Promoted {
  readonly reason: string;
}

const VETOES = ["veto", "vetoStop"];

interface VetoOptions extends Pick<PreviewOptions, "forceSwitchover"> {
  readonly isPreview?: true;
}

/**
 * `goal` may name the node on which the operator wants a resource promoted.
 * @throws SystoleError `vetoed`, or `veto-unknown` if an agent that has a veto could not be reached
 */
export async function checkVetoes(
  session: AgentCaller,
  recorded: Element,
  changed: Element,
  options: VetoOptions,
  goal?: Goal,
): Promise<void> {
  if (options.forceSwitchover || changesOnlyDrbdFences(recorded, changed)) return;
  // A client from which ACLs hide a part of the CIB cannot plan, so the node asks the agents for it (api/acl/veto.ts).
  if (isPartialView(recorded)) return;

  // At the end of a maintenance, the primaries are those that probes find.
  const findings = await findingsOf({ before: recorded, after: changed }, askThrough(session));
  if (findings !== undefined) refuseDoubles(findings);
  const after = findings?.cib ?? changed;
  const before = findings === undefined ? recorded : withStatusOf(recorded, after);

  const { resources } = clusterStatus(before);
  const promoted = await promotedWithVeto(session, resources);
  const endangered = endangeredPrimaries(before, resources);
  if (promoted.length + endangered.length === 0) return;

  // Imported on demand, because the scheduler is large.
  const { scheduleNow, withRollouts } = await import("./plan.ts");
  const target = goal?.kind === "moved" && goal.place === "promoted" ? goal : undefined;
  const running = scheduleNow(before);
  const plans = { running, changed: withRollouts({ before, after }, running, scheduleNow(after)) };
  const implementing = (verb: string) => promoted.filter(({ verbs }) => verbs.includes(verb));

  for (const primary of endangered) {
    const [switchover] = switchoversOf(before, plans, [primary], target);
    if (switchover === undefined) continue;
    const text = `"${primary.resource}" on ${primary.node} cannot safely ${formatDemotion(switchover)}, so nothing was changed. ${primary.reason}`;
    throw new SystoleError("vetoed", text, { data: { risk: "losing data" } });
  }

  // The stops come first, because an agent prepares for a switchover that it allows.
  const questions = [
    ...replicaStopsOf(plans, implementing("vetoStop")).map(stopQuestion),
    ...switchoversOf(before, plans, implementing("veto"), target).map((switchover) =>
      switchoverQuestion(switchover, options),
    ),
  ];
  for (const question of questions) await requestConsent(session, question);
}

/** Returns the error that `checkVetoes` would throw. */
export async function previewVeto(
  session: AgentCaller,
  before: Element,
  after: Element,
  { forceSwitchover, onProgress }: PreviewOptions,
  goal?: Goal,
): Promise<SystoleError | undefined> {
  try {
    await checkVetoes(session, before, after, { ...given({ forceSwitchover }), isPreview: true }, goal);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    if (isVeto(error)) return error;
    if (error.code !== "not-allowed") throw error;
    const text = "The agents were not asked whether they veto this: only operators may ask them.";
    onProgress?.({ kind: "warning", text });
  }
  return undefined;
}

export function isVeto({ code }: SystoleError): boolean {
  return code === "vetoed" || code === "veto-unknown";
}

function isHealthyPrimary({ role, failed, unclean }: Activity): boolean {
  return role === "Promoted" && !failed && !unclean;
}

function endangeredPrimaries(cib: Element, resources: readonly ResourceStatus[]): Endangered[] {
  return resources.flatMap(({ id: resource, activities, members }) => {
    const primaries = activities.filter(isHealthyPrimary).map(({ node }) => node);
    const [reason] = activities.flatMap((activity) => writeProblem(cib, resource, activity, primaries) ?? []);
    const found = reason === undefined ? [] : primaries.map((node) => ({ resource, node, reason }));
    return [...found, ...endangeredPrimaries(cib, members)];
  });
}

/**
 * The healthy promoted instances whose agents implement a veto. Other agents are not called, so they cannot delay the
 * change.
 */
async function promotedWithVeto(session: AgentCaller, resources: readonly ResourceStatus[]): Promise<Vetoer[]> {
  const found: Vetoer[] = [];
  for (const { id, agent, activities, members } of resources) {
    found.push(...(await promotedWithVeto(session, members)));
    const healthy = activities.filter(isHealthyPrimary);
    if (healthy.length === 0 || !agent?.startsWith("ocf:systole:")) continue;
    const description = await describeAgent(session, agent);
    // An agent that this node cannot load may have a veto where it runs.
    const verbs = VETOES.filter((verb) => description?.verbs.includes(verb) ?? true);
    if (verbs.length > 0) found.push(...healthy.map(({ node }) => ({ resource: id, node, verbs })));
  }
  return found;
}

function switchoverQuestion(switchover: Switchover, { isPreview }: VetoOptions): Question {
  const { resource, node, target } = switchover;
  const call = { verb: "veto", ...given({ target, isPreview }) } as const;
  return { resource, node, call, what: formatDemotion(switchover), risk: "losing data" };
}

function stopQuestion({ resource, node, stopping }: ReplicaStop): Question {
  const call = { verb: "veto-stop", nodes: stopping } as const;
  return { resource, node, call, what: `allow a stop on ${stopping.join(", ")}`, risk: "blocking writes" };
}

async function requestConsent(session: AgentCaller, question: Question): Promise<void> {
  const { resource, node, call, what, risk } = question;
  const outcome = await callAgent(session, { resource, node, call, timeoutMs: VETO_TIMEOUT_MS });
  if (outcome.outcome === "done") return;
  const instance = `"${resource}" on ${node}`;
  const reason = outcome.reason.replace(/\.?$/, ".");
  if (outcome.code === "agent-refused")
    throw new SystoleError("vetoed", `${instance} refuses to ${what}: ${reason} Nothing was changed.`, {
      data: { risk },
    });
  const text = `It could not be checked whether ${instance} can safely ${what}: ${reason} Nothing was changed; try again.`;
  throw new SystoleError("veto-unknown", text, { data: { risk } });
}

function formatDemotion({ node, target }: Switchover): string {
  if (target === undefined) return "be demoted";
  return target === node ? "be demoted and promoted again" : `hand over to ${target}`;
}
