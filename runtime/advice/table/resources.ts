// The problems of resources.

import { commandLine } from "../../model/command-line.ts";
import { UNKNOWN_TIMEOUT, unknownStateText } from "../../model/history/unknown-state.ts";
import { describeLoop } from "../../model/records/transition-loop.ts";
import { failCountText, named, sentence } from "../../model/status/format.ts";
import { type Degradation, degradationText, type InstanceWarning, warningText } from "../../model/status/reports.ts";
import type { Activity, LeftBehind, ResourceStatus } from "../../model/status/schema.ts";
import { capitalized } from "../../model/values/wording.ts";
import type { Problem } from "../problem.ts";
import * as phrases from "./phrases.ts";
import { type Names, quoting, type Section, type Wording, withFix } from "./row.ts";

/** What keeps every stopped resource from starting. */
const COMMON_CAUSES = {
  stopped: { cause: "The cluster was stopped.", fix: "Start it.", command: commandLine("cluster", "start") },
  maintenance: {
    cause: "The cluster is in maintenance.",
    fix: "End the maintenance when the work is done.",
    command: commandLine("maintenance", "off"),
  },
  "no-fence-device": { cause: "There is no fence device." },
};
/** One of those, or the stop of a cluster that starts again by itself. */
export type CommonCause = keyof typeof COMMON_CAUSES | LeftBehind;

function commonCauseParts(cause: CommonCause) {
  if (typeof cause === "string") return COMMON_CAUSES[cause];
  const fix = "They start by themselves then. This command starts them now.";
  return { cause: sentence(capitalized(cause.text)), fix, command: cause.command };
}

const notRunning = (ids: Names) => ({ title: `${phrases.subject(ids, "does", "do")} not run` });

function failed(history: phrases.FailureHistory, nodes: Names, recovery: phrases.Recovery) {
  const title = `${history.id} has failed ${nodes.length === 0 ? "and does not run" : `on ${named(nodes)}`}`;
  return withOutlook({ title, ...phrases.failureParts(history), ...phrases.recoveryFix(history, recovery) });
}

/** Ends the one-line form of a problem with the next retry, in place of the command for a cleanup. */
function withOutlook({ outlook, ...wording }: Wording & { readonly outlook?: string }): Wording {
  if (outlook === undefined) return wording;
  const { title, cause } = wording;
  return { ...wording, message: `${title}. ${cause === undefined ? "" : `${cause} `}${outlook}` };
}

const degraded =
  (state: string) =>
  (id: string, { resource, node, reason }: Degradation) => ({
    title: `${resource} ${state} on ${node}`,
    message: degradationText({ resource, node, reason }),
    cause: reason === "" ? undefined : sentence(`Its agent reports: ${reason}`),
    resource: id,
    node,
  });

function unknownState(id: string, activities: readonly Activity[]) {
  const { node = "", degraded: why = "" } = activities[0] ?? {};
  const nodes = named(activities.map((activity) => activity.node));
  return {
    title: `The state of ${id} on ${nodes} is unknown`,
    message: unknownStateText(id, nodes, why),
    cause: sentence(why),
    fix: `Repair that. The probe is repeated, and until it can tell, ${id} is started and promoted nowhere. If you are sure that it does not run there, use "${commandLine("resource", "release", id, "--node", node)}", or for a node that is off "${commandLine("fence", "confirm", node)}".`,
    resource: id,
    node,
  };
}

export const RESOURCES = {
  "resource-blocked": {
    severity: "critical",
    blocks: ["upgrade"],
    meaning: "A stop has failed, and recovery is blocked.",
    describe: (history: phrases.FailureHistory, node: string) => ({
      title: `${history.id} could not be stopped on ${node}, and recovery is blocked`,
      ...phrases.failureParts(history),
      ...phrases.cleanup(
        history.id,
        `Make sure that it is stopped on ${node}, then clear the failure. If it has never run, a correction of its parameters does that too. If it stays blocked although nothing runs, use "${commandLine("resource", "release", history.id)}".`,
      ),
      node,
    }),
  },
  "resource-failed": {
    severity: "critical",
    isTransient: true,
    meaning: "A resource has failed, and does not run.",
    describe: failed,
  },
  "instance-failed": {
    severity: "expected",
    code: "resource-failed",
    meaning: "An instance has failed, and another one runs.",
    describe: failed,
  },
  "resource-failures": {
    severity: "expected",
    meaning: "A resource has recovered in the last ten minutes, or a failure bans it from a node.",
    describe: (history: phrases.FailureHistory) => {
      const [first, second] = history.failures;
      const nodes = history.failures.map(({ node }) => node);
      const title = first && !second ? failCountText(first) : `${history.id} has failed on ${named(nodes)}`;
      const fix = phrases.retryFix(history) ?? phrases.cleanup(history.id);
      return withOutlook({ title, ...phrases.failureParts(history), ...fix });
    },
  },
  // If this problem has no `cause`, the console asks the scheduler for one.
  "resource-stopped": {
    severity: "critical",
    isTransient: true,
    meaning: "An enabled resource does not run.",
    describe: (ids: Names, { id, maintenance, managed }: ResourceStatus) => ({
      ...notRunning(ids),
      cause: maintenance || !managed ? `${id} is ${maintenance ? "in maintenance" : "not managed"}.` : undefined,
      fix: `This command searches for the smallest change that lets ${id} run.`,
      command: commandLine("resource", "why", id),
      resource: id,
    }),
  },
  "resources-waiting": {
    severity: "critical",
    isTransient: true,
    meaning: "Resources wait for the start of the cluster, the end of maintenance, or a fence device.",
    describe: (ids: Names, cause: CommonCause) => ({ ...notRunning(ids), ...commonCauseParts(cause) }),
  },
  "resources-unprobed": {
    severity: "critical",
    isTransient: true,
    meaning: "Resources wait until every node has probed them.",
    describe: (ids: Names, nodes: Names) => ({
      title: `${phrases.subject(ids, "is", "are")} not probed on ${named(nodes)} yet`,
      cause: "A resource is started only when every node has checked whether it runs there already.",
    }),
  },
  "resource-unknown": {
    severity: "critical",
    blocks: ["patch"],
    meaning: "A resource is not started, because its probe cannot tell whether it runs already.",
    describe: unknownState,
  },
  "instance-unknown": {
    severity: "warning",
    blocks: ["patch"],
    meaning: "The probe on a standby cannot tell whether the resource runs there, so it cannot fail over.",
    describe: unknownState,
  },
  "planned-interruption": {
    severity: "expected",
    meaning: "Planned work interrupts a service.",
    describe: (ids: Names) => ({ title: `${phrases.subject(ids, "is", "are")} interrupted by planned work` }),
  },
  "no-primary": {
    severity: "critical",
    isTransient: true,
    meaning: "A promotable clone runs without a primary.",
    describe: (resource: string) => ({
      title: `${resource} has no primary`,
      cause: "Its instances run, but none is promoted.",
      fix: "During a failover, wait for the promotion. Otherwise, this command tells what prevents it.",
      command: commandLine("resource", "why", resource),
      resource,
    }),
  },
  /** `others`: the nodes on which the cluster runs it. */
  "stray-copy": {
    severity: "critical",
    meaning: "A service runs outside the cluster's control.",
    describe: (resource: string, nodes: Names, others: Names, reason: string | undefined, isPrimary = false) => {
      const verb = others.length > 0 ? "also runs" : "runs";
      const title = `${resource} ${verb}${isPrimary ? " as the primary" : ""} on ${named(nodes)}, outside the cluster's control`;
      const placed = `The cluster runs it ${others.length > 0 ? `on ${named(others)}` : "nowhere"}, and leaves this copy alone.`;
      const cause = reason === undefined ? placed : `${sentence(reason)} ${placed}`;
      const fix = `Stop it on ${named(nodes)}, and disable whatever has started it. Then check again with "${commandLine("doctor")}".`;
      const node = nodes.length === 1 ? nodes[0] : undefined;
      return { title, cause, fix, command: commandLine("doctor"), resource, node };
    },
  },
  "transition-loop": {
    severity: "critical",
    meaning: "The cluster repeats the same actions without a cause.",
    describe: (resources: string) => ({ ...describeLoop(resources), command: commandLine("report") }),
  },
  "resource-override": {
    severity: "expected",
    code: "override",
    meaning: "The verdict is `fails` while a move or a ban is in force, or a resource is unmanaged.",
    describe: ({ text, command, resource }: LeftBehind) => ({
      ...withFix(`${text}, and the cluster would not survive the loss of a node`, `To end that: ${command}`),
      command,
      resource,
    }),
  },
  "rollout-running": {
    severity: "expected",
    meaning: "The replicas of a bundle, or the instances of a clone with files, get a change one at a time.",
    describe: (resource: string, message: string) => ({
      title: `${resource} is being updated`,
      resource,
      message,
    }),
  },
  "rollout-halted": {
    severity: "warning",
    meaning: "The replacement of the replicas of a bundle has halted.",
    describe: (resource: string, text: string) => ({
      ...quoting(`${resource} has outdated replicas`)(text),
      resource,
      command: commandLine("resource", "why", resource),
    }),
  },
  "role-changing": {
    severity: "expected",
    meaning: "An instance of a promotable clone is starting, stopping or changing its role.",
    describe: (resource: string, node: string, pending: string) => ({
      title: `${resource} is ${pending} on ${node}`,
      resource,
      node,
    }),
  },
  "resource-degraded": {
    severity: "warning",
    blocks: ["patch"],
    meaning: "An instance works, but its agent reports that it needs attention.",
    describe: degraded("is degraded"),
  },
  "monitor-unknown": {
    severity: "warning",
    code: "resource-degraded",
    blocks: ["patch", "upgrade"],
    meaning: "The monitor of a running service cannot tell its state.",
    describe: (id: string, facts: Degradation) => ({
      ...degraded("is degraded")(id, facts),
      cause: sentence(facts.reason),
      fix: `Repair that. The service is left alone until its ${UNKNOWN_TIMEOUT} has passed. Then, or if it has to leave ${facts.node} before, a stop that cannot be confirmed gets the node fenced. To wait longer, raise that meta attribute.`,
    }),
  },
  "resource-unavailable": {
    severity: "critical",
    code: "resource-degraded",
    blocks: ["patch"],
    meaning: "The agent reports that the service runs, but does not serve.",
    describe: degraded("does not serve"),
  },
  "resource-warning": {
    severity: "warning",
    meaning: "An agent reports something to clean up, such as a kept copy.",
    describe: (id: string, facts: InstanceWarning) => ({
      title: `${facts.resource} needs attention on ${facts.node}`,
      message: warningText(facts),
      cause: sentence(`Its agent reports: ${facts.warning}`),
      resource: id,
      node: facts.node,
    }),
  },
  "agent-uncallable": {
    severity: "critical",
    blocks: ["upgrade"],
    meaning: "The agent of a running service cannot be called.",
    describe: (id: string, { resource, node, reason }: Degradation) => ({
      title: `${resource} is not monitored on ${node}, and cannot be stopped there`,
      message: `${resource} is not monitored on ${node}. ${reason}`,
      cause: sentence(reason),
      fix: `Repair that. The service is left alone meanwhile, but if it dies or has to leave ${node}, that counts as a failed stop.`,
      resource: id,
      node,
    }),
  },
  "details-hidden": {
    severity: "warning",
    meaning: "A resource has a problem whose details ACLs hide. It has the severity of that problem.",
    describe: (resource: string, { code, level, isBenign }: Problem) => ({
      ...withFix(`${resource} has a problem (${code}) whose details ACLs hide`, "Ask an administrator."),
      level,
      isBenign,
      resource,
    }),
  },
  "waits-for-data": {
    severity: "warning",
    isTransient: true,
    meaning: "A service does not run, and starts only on the node that has its data.",
    describe: (resource: string, node: string, binding: string, fix: string) => ({
      ...withFix(`${resource} ${binding}`, fix),
      command: commandLine("resource", "why", resource),
      resource,
      node,
    }),
  },
  "will-stay-with-data": {
    severity: "advice",
    concernsUpgrade: true,
    meaning: "Once all nodes are upgraded, a service with local data no longer fails over.",
    describe: (resource: string, node: string, paths: string) => ({
      ...withFix(
        `After the upgrade, ${resource} starts only on ${node}, which has its data (${paths})`,
        "Put the data on shared or replicated storage, or list it in the meta attribute local-paths if it need not move.",
      ),
      resource,
      node,
    }),
  },
  "shutdown-lock": {
    severity: "warning",
    meaning: "Services wait for a stopped node, because of `shutdown-lock`.",
    describe: quoting("Services wait for a stopped node"),
  },
  "patch-halted": {
    severity: "warning",
    blocks: ["patch"],
    family: "failover-at-risk",
    meaning: "`patch` has halted.",
    describe: (text: string) => ({
      ...quoting("Patching has halted")(text),
      command: commandLine("patch", "--status"),
    }),
  },
} satisfies Section;
