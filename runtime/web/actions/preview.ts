// Previews an action. The connection is an administrator's, so every text is redacted here.

import { harmsOf, interrupts, requireBase } from "../../client/change/approval.ts";
import { redactedDiff } from "../../client/change/redacted-diff.ts";
import type { NewParameters, Secrets } from "../../client/change/secrets.ts";
import type { Approval, Plan, Preview } from "../../client/change/types.ts";
import { confirmationWarning } from "../../client/fencing.ts";
import type { Cluster } from "../../client/mod.ts";
import { confirmableNode } from "../../client/nodes/confirmation-plan.ts";
import { planFence } from "../../client/nodes/fence-plan.ts";
import { planCleanup } from "../../client/resources/cleanup-plan.ts";
import { queryCib } from "../../client/session.ts";
import { given } from "../../kernel/objects.ts";
import { parseAgentName, parseFenceAgentName } from "../../model/agent-names.ts";
import { baseId } from "../../model/cib/resources.ts";
import { abridged } from "../../model/values/wording.ts";
import { type ChangeAction, changeOf } from "./changes.ts";
import { commandOf } from "./commands.ts";
import type { Action, ActionPreview, PreviewRequest, Step } from "./contract.ts";

export interface Previewed {
  readonly preview: ActionPreview;
  readonly approval: Approval;
}

type Findings = Omit<ActionPreview, "command"> & Pick<Approval, "harms"> & Partial<Approval>;

/** Adds to `secrets` every secret value that the preview, its errors or the outcome may quote. */
export async function previewAction(
  cluster: Cluster,
  { action, base: formBase }: PreviewRequest,
  secrets: Secrets,
): Promise<Previewed> {
  const { connection } = cluster;
  const now = await queryCib(connection);
  await secrets.learn(connection, [now.cib], newParameters(action));
  const { harms, base = now.version, ...found } = await findings(cluster, action, secrets);
  // Refuse a form that was filled from an older configuration. This comes after the preview, so that no change can slip
  // in between this check and the version that the preview is based on.
  if (formBase !== undefined) await requireBase(connection, formBase, await queryCib(connection));
  const { redact } = secrets;
  const preview = {
    ...found,
    command: commandOf(action, secrets.isSecret),
    risks: found.risks.map(({ code, text }) => ({ code, text: redact(text) })),
    warnings: found.warnings.map(redact),
    notes: found.notes.map(redact),
    ...given({ veto: found.veto && redact(found.veto), unchanged: found.unchanged && redact(found.unchanged) }),
  };
  return { preview, approval: { base, harms } };
}

function newParameters(action: Action): NewParameters {
  if (action.action !== "create") return { values: action.action === "update" ? action.parameters : {} };
  const parse = action.kind === "fence-device" ? parseFenceAgentName : parseAgentName;
  return { values: action.parameters, agent: parse(action.agent) };
}

function findings(cluster: Cluster, action: Action, secrets: Secrets): Promise<Findings> {
  if (action.action === "fence") return fenceFindings(cluster, action.node);
  if (action.action === "confirm-fence") return confirmationFindings(cluster, action.node);
  if (action.action === "cleanup") return cleanupFindings(cluster, action.resource);
  return changeFindings(cluster, action, secrets);
}

async function changeFindings(cluster: Cluster, action: ChangeAction, secrets: Secrets): Promise<Findings> {
  const skipped: string[] = [];
  const change = await changeOf(cluster, action);
  const review = await change.review({ onProgress: ({ text }) => void skipped.push(text) });
  await secrets.learn(cluster.connection, [review.before, review.after]);
  const { approval, edits, summary, risks, veto, warnings, deferred, notes } = review;
  return {
    ...approval,
    ...given({ unchanged: edits.length === 0 ? summary : undefined, veto: veto?.message, isUnknown: review.isUnknown }),
    diff: await redactedDiff(cluster.connection, review),
    steps: stepsOf(review),
    risks,
    warnings: [...new Set([...warnings, ...deferred, ...skipped])],
    notes: [...notes, ...planNotes(review)],
  };
}

async function cleanupFindings({ connection }: Cluster, resource: string): Promise<Findings> {
  const plan = await planCleanup(connection, resource);
  const nodes = [...new Set(plan.failures.map(({ node }) => node))];
  const what = nodes.length === 0 ? "It has no fail count." : `Its failures on ${nodes.join(", ")} are cleared.`;
  return {
    harms: harmsOf(plan).map(({ key }) => key),
    steps: stepsOf(plan),
    ...given({ isUnknown: plan.isUnknown }),
    risks: [],
    warnings: [],
    notes: [`${what} The cluster then probes it again, and acts on what it finds.`],
  };
}

async function fenceFindings({ connection }: Cluster, name: string): Promise<Findings> {
  const { node, risks, warnings, effects, harms } = await planFence(connection, name);
  const own = `The console is connected to ${node}, so it may be unable to report the result.`;
  return {
    harms: harms.map(({ key }) => key),
    steps: effects.map(({ resource, kind, text, downtime }) => ({
      verb: EFFECT_VERBS[kind],
      subject: resource,
      detail: text,
      interrupts: kind !== "reduced",
      ...given({ downtimeMs: downtime?.isLowerBound === false ? downtime.durationMs : undefined }),
    })),
    risks,
    warnings: [...warnings, ...(node === connection.hello.node ? [own] : [])],
    notes: [`${node} loses power at once. Its services are not stopped first.`],
    confirmation: node,
  };
}

async function confirmationFindings({ connection }: Cluster, name: string): Promise<Findings> {
  const node = await confirmableNode(connection, name);
  return {
    harms: [],
    steps: [],
    risks: [{ code: "runs-twice", text: confirmationWarning(node) }],
    warnings: [],
    notes: [
      `Nothing is switched off. The cluster takes your word that ${node} has no power, and recovers its resources on other nodes.`,
    ],
    confirmation: node,
  };
}

const EFFECT_VERBS = {
  down: "Stop",
  unpromoted: "Demote",
  stalled: "Stall",
  promoted: "Promote",
  moved: "Move",
  restarted: "Restart",
  reduced: "Lose an instance",
} as const;

function stepsOf({ before, actions, interruptions }: Pick<Preview, "before" | "actions" | "interruptions">): Step[] {
  const estimates = new Map(interruptions.map(({ resource, durationMs }) => [resource, durationMs]));
  return actions.map((action) => {
    const { kind, verb, subject, detail } = action;
    return {
      verb,
      subject: baseId(subject),
      detail: `${detail.replace("->", "→")}${action.blocked ? " (blocked)" : ""}`,
      interrupts: interrupts(before, action),
      ...given({ downtimeMs: kind === "stop" ? undefined : estimates.get(baseId(subject)) }),
    };
  });
}

function planNotes({ alreadyPlanned, probesPending }: Plan): string[] {
  const busy = [...new Set(alreadyPlanned.map(({ verb, subject }) => `${verb.toLowerCase()} ${baseId(subject)}`))];
  return [
    ...(busy.length === 0 ? [] : [`Under way or planned already: ${abridged(busy, 5)}.`]),
    ...(probesPending ? ["Probes are pending. What they find may change this plan."] : []),
  ];
}
