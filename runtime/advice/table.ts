// The table of all problems. A row takes the facts, and gives the severity and the wording. Its key is the problem's
// code, unless it is a special case of another row and names that code. Codes and messages are released.

import { given } from "../kernel/objects.ts";
import { commandLine } from "../model/command-line.ts";
import { describeLoop } from "../model/records/transition-loop.ts";
import {
  failCountText,
  leftRunningText,
  NO_FENCE_DEVICE,
  named,
  pendingWord,
  quorumReason,
  sentence,
} from "../model/status/format.ts";
import type { Problem } from "../model/status/problem-schema.ts";
import type { Fault } from "../model/status/readiness-schema.ts";
import { type Degradation, degradationText, type InstanceWarning, warningText } from "../model/status/reports.ts";
import type {
  ClusterStatus,
  ConnectionStatus,
  FailedOperation,
  FenceAdvice,
  FencingRecord,
  NodeStatus,
  ResourceStatus,
} from "../model/status/schema.ts";
import { TWO_NODE_REMEDY, UNFENCED_PAIR, UNFENCED_REMEDY } from "../model/two-nodes.ts";
import * as phrases from "./table/phrases.ts";

type Row = Pick<Problem, "level" | "title"> & { readonly [Member in keyof Problem]?: Problem[Member] | undefined };
type Names = readonly string[];

const START_NODE = "systemctl start systole";
const START_DAEMON = "systemctl start systole-remote";
const CREATE_DEVICE = commandLine("fence-device", "create");
const INSTALL_DENO = "Install Systole with its optional package deno";
const FENCE_OBSTACLES = {
  quorum: { reason: "the quorum needs it", end: "the others have quorum without it: start the missing nodes" },
  maintenance: { reason: "it is in maintenance", end: "the maintenance ends" },
  turn: { reason: "another node is fenced first", end: "that has succeeded" },
};

const WITHOUT_FENCING = "a lost node counts as off, although it may still run and damage data.";

const critical = (title: string): Row => ({ level: 2, title });
const warning = (title: string): Row => ({ level: 1, title });
const benign = (title: string): Row => ({ level: 1, title, isBenign: true });

/** A warning whose message is its title and its fix. */
const advice = (title: string, fix?: string): Row => ({
  level: 1,
  title,
  fix,
  message: fix ? `${title}. ${fix}` : `${title}.`,
});

/** A warning whose fact is a whole message, which a validation, an event or another node has worded. */
const quoting =
  (title: string) =>
  (text: string): Row => ({ level: 1, title, cause: text, message: text });

const ofQuorum = (status: ClusterStatus) => ({ message: quorumReason(status), command: commandLine("quorum") });
const offline = (node: string): Row => ({ ...warning(`${node} is offline`), code: "node-offline", node });
const notRunning = (ids: Names): Row => critical(`${phrases.subject(ids, "does", "do")} not run`);

const PROBLEMS = {
  // Quorum and fencing
  "no-quorum": (status: ClusterStatus, node: string, missing: Names) => {
    const { waitingFor, reason, votes, expectedVotes } = status.quorum;
    const title = waitingFor ? `${node} started and is waiting for ${named(missing)}` : `${node} has no quorum`;
    if (missing.length === 0) return { ...critical(title), ...ofQuorum(status), cause: reason };

    const cause = `It has ${votes} of ${expectedVotes} votes. Missing: ${named(missing)}.`;
    const fix = "Start the missing nodes. If they run, repair the network, or open the console of one of them.";
    return { ...critical(title), ...ofQuorum(status), cause, fix };
  },
  "not-primary": (status: ClusterStatus, node: string) => {
    const { established, unfenced, reason } = status.quorum;
    if (!established) return { ...benign(`${node} is joining the cluster`), ...ofQuorum(status) };

    const row = unfenced ? benign("Services run without a majority") : critical("Nothing is started yet");
    return { ...row, ...ofQuorum(status), cause: reason };
  },
  "arbiter-unavailable": (arbiter: phrases.Arbiter) => ({
    ...quoting("The arbiter cannot decide a tie")(phrases.arbiterText(arbiter)),
    isBenign: true,
  }),
  "no-failover": () => ({
    ...advice("The loss of one of these two nodes can cost quorum, and then nothing fails over", TWO_NODE_REMEDY),
    isBenign: true,
  }),
  "quorum-changing": (mode: string) =>
    advice(
      `The change to the quorum mode ${mode} is not finished`,
      'Start the nodes that are offline. If none is, "systole events" says what it waits for.',
    ),
  "quorum-files-differ": (nodes: Names, mode: string | undefined) => {
    const command = commandLine("cluster", "quorum", mode ?? "fence");
    const title = `The quorum settings in the configuration of ${named(nodes)} differ from ${mode ? "those in effect" : "each other"}`;
    const fix = `Make "quorum" the same in all files and restart those nodes, or let the cluster rewrite them${mode ? "" : " for a mode of your choice"}: ${command}`;
    return { ...advice(title, fix), command };
  },
  "node-lists-differ": (nodes: Names) => ({
    ...advice(
      `The nodes or votes in the configuration of ${named(nodes)} differ from those in effect`,
      'Make "nodes" the same in all files, and restart the nodes whose files you have changed.',
    ),
    command: commandLine("member", "list"),
  }),
  "engine-refuses-half": (fix: string) =>
    advice("Corosync gives no quorum to half of the votes, so the quorum mode has no effect", fix),
  "loss-accepted": () => ({ ...advice("acceptLoss is set: acknowledged changes may be lost"), isBenign: true }),
  override: () => ({ ...advice("Maintenance mode: nothing is started, stopped or monitored"), isBenign: true }),
  "no-fence-device": () => ({
    ...critical("Nothing starts without a fence device"),
    message: NO_FENCE_DEVICE,
    cause: "Fencing is enabled, and no fence device is configured.",
    fix: "Add a device that can power off each node.",
    command: CREATE_DEVICE,
  }),
  "fencing-disabled": (hasDevice: boolean) => ({
    ...benign("Fencing is disabled"),
    message: `Fencing is disabled: ${WITHOUT_FENCING}`,
    cause: `stonith-enabled is false: ${WITHOUT_FENCING}`,
    fix: hasDevice ? "Enable fencing." : "Add a fence device, then enable fencing.",
    command: hasDevice ? commandLine("property", "set", "stonith-enabled", "true") : CREATE_DEVICE,
  }),
  "unfenced-pair": () => ({
    ...benign("Fencing is disabled, so nothing fails over between these two nodes"),
    code: "fencing-disabled",
    message: UNFENCED_PAIR,
    fix: `Add a fence device and enable fencing. ${UNFENCED_REMEDY}`,
    command: CREATE_DEVICE,
  }),
  unfenceable: (nodes: Names, gap: FenceAdvice) => ({
    ...warning(`No device can fence ${named(nodes)}, so a loss would not fail over`),
    command: commandLine("fencing"),
    ...gap,
    node: nodes.length === 1 ? nodes[0] : undefined,
  }),
  "shared-disk-lost": (node: string) => ({
    ...advice(
      `${node} cannot read the shared disk for fencing, so it gets only the services that no other node can run`,
      `Restore the path from ${node} to that disk.`,
    ),
    command: commandLine("fencing"),
    node,
  }),
  // The fencer only knows that it found no usable device. The configuration tells why.
  "fence-failed": (node: NodeStatus, held: Names, fence: FencingRecord | undefined) => {
    const { name, fenceAdvice: gap } = node;
    const cause = gap?.cause ?? sentence(`The fence failed: ${fence?.text ?? "no reason was given"}`);
    return {
      ...critical(`${name} ${gap === undefined ? "could not" : "cannot"} be fenced`),
      cause: cause + phrases.heldText(node, held),
      epochMs: gap === undefined ? fence?.epochMs : undefined,
      fix: `${gap?.fix ?? "Repair the fence device; the cluster retries by itself."} ${phrases.lastResort(name)}`,
      command: gap?.command ?? commandLine("fencing"),
      node: name,
    };
  },
  "failover-at-risk": ({ code, text, command, node }: Fault) => ({
    ...quoting("A failover is at risk")(text),
    topic: code === "clock-skew" ? "clock" : undefined,
    command,
    node,
  }),

  // Nodes
  "node-unclean": (node: NodeStatus, held: Names) => ({
    ...critical(`${node.name} is not fenced yet`),
    cause: `${node.name} is unclean${phrases.because(node.reason)}.${phrases.heldText(node, held)}`,
    fix:
      node.connection?.host === undefined
        ? "None is needed if the fence succeeds: the cluster then recovers by itself."
        : `None is needed: the cluster stops ${node.connection.host}, or fences its node, and then recovers by itself.`,
    node: node.name,
  }),
  "fence-waits": (node: string, { cause, obstacle }: NonNullable<NodeStatus["waitingFence"]>) => ({
    ...critical(`${node} has to be fenced, but ${FENCE_OBSTACLES[obstacle].reason}`),
    cause: `The fence is due because ${cause}. Resources that are in doubt there stay blocked, and the others run on.`,
    fix: `${node} is fenced as soon as ${FENCE_OBSTACLES[obstacle].end}. To avoid that: if a service is blocked, repair it or stop it by hand, and run "systole resource cleanup ID". If none is, run "systole stop" on ${node}, and start it again.`,
    node,
  }),
  "node-offline": (node: string, fence: FencingRecord | undefined) => ({
    ...offline(node),
    cause: fence && phrases.lastFenceText(fence),
    epochMs: fence?.epochMs,
    fix: `Power ${node} on, and start Systole there.`,
    command: START_NODE,
  }),
  "node-left-running": ({ name, connection }: NodeStatus, left: NonNullable<NodeStatus["leftRunning"]>) => ({
    ...warning(`${name} is ${leftRunningText(left)}`),
    fix: `Start Systole on ${name}${connection ? ", and enable its connection if that is disabled" : ""}. Until then, nothing monitors them.`,
    command: connection ? START_DAEMON : START_NODE,
    node: name,
  }),
  "node-changing": (node: NodeStatus) => ({
    ...benign(`${node.name} is ${node.state === "pending" ? pendingWord(node) : "shutting down"}`),
    cause: node.reason && `It is not online yet, because ${node.reason}.`,
    node: node.name,
  }),
  "node-override": (node: string, mode: string) => ({ ...benign(`${node} is in ${mode}`), code: "override", node }),
  "node-restricted": (node: string, mode: string) => ({
    ...benign(`${node} is in ${mode}`),
    cause: "A transient node attribute sets it. It ends when the node restarts.",
    node,
  }),
  "disk-low": (node: string, freeBelowMiB: number) => {
    const title = `The state disk of ${node} is nearly full: less than ${freeBelowMiB} MiB are free`;
    const fix = "A node that cannot write there leaves the cluster. Free some space.";
    return { ...advice(title, fix), topic: "space", command: "df -h", node };
  },

  // Remote and guest nodes
  "remote-not-joined": (node: string) => ({
    ...offline(node),
    title: `${node} has not joined the cluster`,
    cause: "It has no key yet.",
    fix: `Invite it, and run the command that this prints on ${node}.`,
    command: commandLine("remote", "invite", node),
  }),
  "remote-key-missing": (node: NodeStatus, held: Names) => {
    const { name, state, connection } = node;
    const isUnclean = state === "unclean";
    const lastResort = isUnclean && connection?.host === undefined ? ` ${phrases.lastResort(name)}` : "";
    const waiting = held.length === 0 ? "" : ` ${named(held)} may run there, and cannot start elsewhere.`;
    return {
      ...(isUnclean ? critical : warning)(`The cluster lacks the key of ${name}`),
      cause: `No member can connect to it, and it is not fenced for that.${waiting}`,
      fix: `Invite it, and run the command that this prints on ${name}. Its services keep running.${lastResort}`,
      command: commandLine("remote", "invite", name),
      node: name,
    };
  },
  "remote-unobserved": ({ name, connection }: NodeStatus, ids: Names) => {
    const row = { ...critical(`The state of ${named(ids)} on ${name} is unknown`), node: name };
    if (connection?.state === "lost") {
      const cause = `${name} does not answer. It is not fenced while the cluster is in maintenance, or its connection is unmanaged.`;
      const fix = `Start its daemon, or let the cluster manage ${name} again, which recovers its services.`;
      return { ...row, cause, fix, command: START_DAEMON };
    }

    const fix = "The cluster reconnects by itself. If this lasts, this command tells what prevents it.";
    const command = commandLine("resource", "why", connection?.bundle ?? connection?.host ?? name);
    return { ...row, cause: `No member is connected to ${name}.`, fix, command };
  },
  "remote-address-pending": (node: string, server: string, port: number) => ({
    ...advice(
      `${node} has not answered at its new address, so ${server} port ${port} stays in use`,
      "Check the address, and that its daemon listens there.",
    ),
    node,
  }),
  "remote-stopped": (node: string, { host, bundle }: ConnectionStatus) => {
    const row = { ...offline(node), command: commandLine("resource", "why", bundle ?? node) };
    if (host !== undefined) return { ...row, cause: `${host} does not run.` };

    const fix = `If its daemon was stopped, run "${START_DAEMON}" on ${node}. Otherwise, this command tells the cause.`;
    return { ...row, cause: "No member is connected to it.", fix };
  },
  "remote-fenced": (node: string, fence: FencingRecord | undefined) => ({
    ...offline(node),
    cause: sentence(`It was fenced${phrases.because(fence?.cause?.text)}`),
    epochMs: fence?.epochMs,
    fix: `Power ${node} on, and start its daemon there. The cluster then reconnects.`,
    command: START_DAEMON,
  }),
  "node-unreachable": (node: string, { state, server, hostNode, port }: ConnectionStatus, last?: FailedOperation) => ({
    ...warning(state === "never-connected" ? `${node} has not connected yet` : `${node} cannot be reached`),
    cause: last && sentence(`The connection from ${last.node} failed: ${last.reason || last.result}`),
    epochMs: phrases.failureEpochMs(last),
    fix: `Check that the daemon runs on ${node}, and that the members reach ${server ?? hostNode ?? node}, port ${port}.`,
    command: START_DAEMON,
    node,
  }),

  // Resources
  "resource-blocked": (history: phrases.FailureHistory, node: string) => ({
    ...critical(`${history.id} could not be stopped on ${node}, and recovery is blocked`),
    ...phrases.failureParts(history),
    ...phrases.cleanup(
      history.id,
      `Make sure that it is stopped on ${node}, then clear the failure. If it has never run, a correction of its parameters does that too. If it stays blocked although nothing runs, use "${commandLine("resource", "release", history.id)}".`,
    ),
    node,
  }),
  "resource-failed": (history: phrases.FailureHistory, nodes: Names, isDown: boolean, recovery: phrases.Recovery) => {
    const title = `${history.id} has failed ${nodes.length === 0 ? "and does not run" : `on ${named(nodes)}`}`;
    const row = isDown ? critical(title) : benign(title);
    return { ...row, ...phrases.failureParts(history), ...phrases.recoveryFix(history.id, recovery) };
  },
  "resource-failures": (history: phrases.FailureHistory) => {
    const [first, second] = history.failures;
    const nodes = history.failures.map(({ node }) => node);
    const title = first && !second ? failCountText(first) : `${history.id} has failed on ${named(nodes)}`;
    return { ...benign(title), ...phrases.failureParts(history), ...phrases.cleanup(history.id) };
  },
  // Without a cause, the console asks the scheduler.
  "resource-stopped": (ids: Names, { id, maintenance, managed }: ResourceStatus) => ({
    ...notRunning(ids),
    cause: maintenance || !managed ? `${id} is ${maintenance ? "in maintenance" : "not managed"}.` : undefined,
    fix: `This command searches for the smallest change that lets ${id} run.`,
    command: commandLine("resource", "why", id),
    resource: id,
  }),
  "resources-waiting": (ids: Names, obstacle: Obstacle) => ({ ...notRunning(ids), ...OBSTACLES[obstacle] }),
  "resources-unprobed": (ids: Names, nodes: Names) => ({
    ...critical(`${phrases.subject(ids, "is", "are")} not probed on ${named(nodes)} yet`),
    cause: "A resource is started only when every node has checked whether it runs there already.",
  }),
  "planned-interruption": (ids: Names) => benign(`${phrases.subject(ids, "is", "are")} interrupted by planned work`),
  "no-primary": (resource: string) => ({
    ...critical(`${resource} has no primary`),
    cause: "Its instances run, but none is promoted.",
    fix: "During a failover, wait for the promotion. Otherwise, this command tells what prevents it.",
    command: commandLine("resource", "why", resource),
    resource,
  }),
  /** `others`: the nodes on which the cluster runs it. */
  "stray-copy": (resource: string, nodes: Names, others: Names, reason: string | undefined) => {
    const title = `${resource} ${others.length > 0 ? "also runs" : "runs"} on ${named(nodes)}, outside the cluster's control`;
    const placed = `The cluster runs it ${others.length > 0 ? `on ${named(others)}` : "nowhere"}, and leaves this copy alone.`;
    const cause = reason === undefined ? placed : `${sentence(reason)} ${placed}`;
    const fix = `Stop it on ${named(nodes)}, and disable whatever has started it. Then check again with "${commandLine("doctor")}".`;
    const node = nodes.length === 1 ? nodes[0] : undefined;
    return { ...critical(title), cause, fix, command: commandLine("doctor"), resource, node };
  },
  "transition-loop": (resources: string) => ({ level: 2, ...describeLoop(resources), command: commandLine("report") }),
  "rollout-running": (resource: string, message: string) => ({
    ...benign(`The replicas of ${resource} are being replaced`),
    resource,
    message,
  }),
  "rollout-halted": (resource: string, text: string) => ({
    ...quoting(`${resource} has outdated replicas`)(text),
    resource,
    command: commandLine("resource", "why", resource),
  }),
  "role-changing": (resource: string, node: string, pending: string) => ({
    ...benign(`${resource} is ${pending} on ${node}`),
    resource,
    node,
  }),
  "resource-degraded": (id: string, { resource, node, reason, isOutage }: Degradation) => ({
    ...(isOutage ? critical(`${resource} does not serve on ${node}`) : warning(`${resource} is degraded on ${node}`)),
    message: degradationText({ resource, node, reason }),
    cause: reason === "" ? undefined : sentence(`Its agent reports: ${reason}`),
    resource: id,
    node,
  }),
  "resource-warning": (id: string, facts: InstanceWarning) => ({
    ...warning(`${facts.resource} needs attention on ${facts.node}`),
    message: warningText(facts),
    cause: sentence(`Its agent reports: ${facts.warning}`),
    resource: id,
    node: facts.node,
  }),
  "agent-uncallable": (id: string, { resource, node, reason }: Degradation) => ({
    ...critical(`${resource} is not monitored on ${node}, and cannot be stopped there`),
    message: `${resource} is not monitored on ${node}. ${reason}`,
    cause: sentence(reason),
    fix: `Repair that. The service is left alone meanwhile, but if it dies or has to leave ${node}, that counts as a failed stop.`,
    resource: id,
    node,
  }),
  "details-hidden": (resource: string, { code, level, isBenign }: Problem) => ({
    ...advice(`${resource} has a problem (${code}) whose details ACLs hide`, "Ask an administrator."),
    level,
    isBenign,
    resource,
  }),

  // The configuration
  "setting-ineffective": quoting("A setting cannot take effect"),
  "setting-unused": quoting("A setting is ignored"),
  "shutdown-lock": quoting("Services wait for a stopped node"),
  "order-cycle": quoting("Order constraints form a cycle"),
  "unfenced-stateful": quoting("The unfenced mode can destroy data"),
  "clone-meta-missing": quoting("A clone lacks an option that its agent needs"),
  "not-promotable": quoting("A promotable clone has an agent that cannot promote"),
  "roster-pending": quoting("A change of the members or the key is not finished"),
  "patch-halted": quoting("Patching has halted"),
  "plug-shared": quoting("A fence can power off the wrong machine"),
  "address-shared": quoting("Several resources have the same address"),

  // The node that answers
  "not-joined": () => advice("This node has not joined the cluster yet"),
  "clock-jumped": () =>
    advice(
      "This node's clock has jumped (it was suspended or stopped), so it does nothing until the others confirm it",
    ),
  "node-stopping": () => advice("This node is stopping"),
  "alert-failing": quoting("An alert recipient is not notified"),
  "eras-conflict": quoting("Nodes were recovered or restored separately"),
  "fencing-impaired": quoting("Fencing needs attention"),
  "priority-missing": quoting("This node lacks priority over other programs"),
  "observer-disabled": (node: string, observer: string, error: string) =>
    advice(
      `The observer "${observer}" is disabled on ${node} after an internal error: ${error}`,
      'It restarts by itself, and failover is not affected. Report this bug, with the file from "systole report".',
    ),
  "link-down": (node: string, link: string) =>
    advice(
      `The link ${link} is down: ${node} cannot listen there, perhaps because it lacks that address`,
      'It is used as soon as it works. "ip address" shows the addresses.',
    ),
  "link-lost": (peer: string, address: string, silenceMs: number | undefined) => {
    const since = silenceMs === undefined ? "yet" : `for ${Math.round(silenceMs / 1_000)} s`;
    const title = `No packets from ${peer} at ${address} ${since}, so redundancy is reduced`;
    return advice(title, "Check the cable, interface and firewall of that network.");
  },
  "node-too-old": (node: string, text: string) => ({
    ...quoting(`The release of ${node} is too old`)(text),
    command: "systole --version",
    node,
  }),
  "packets-dropped": (peer: string, text: string) => quoting(`Packets of ${peer} are dropped`)(`From ${peer}: ${text}`),
  "sandbox-missing": (node: string, runtime: string) =>
    advice(
      `Plugins are not sandboxed on ${node}: there is no Deno for this platform`,
      `They run in ${runtime} with all rights of the node. ${INSTALL_DENO}, or set "sandbox": { "requireSandbox": true } to run none.`,
    ),
  "sandbox-required": (node: string, reason: string, plugins: Names) => {
    const unusable = plugins.length === 0 ? "" : `${plugins.join(", ")} cannot be used here. `;
    const fix = `${unusable}${INSTALL_DENO}, or remove requireSandbox from the node's configuration.`;
    return advice(`${node} starts no plugin: ${reason}`, fix);
  },
  "plugin-refused": (node: string, plugin: string, reason: string) => {
    const title = `${plugin} cannot be used on ${node}`;
    return { ...warning(title), cause: reason, message: `${title}: ${reason}` };
  },
  // A message in a status of an earlier release, which has no codes.
  other: quoting("The node reports a problem"),
} satisfies Record<string, (...facts: never[]) => Row>;

/** What keeps every stopped resource from starting. */
const OBSTACLES = {
  stopped: { cause: "The cluster was stopped.", fix: "Start it.", command: commandLine("cluster", "start") },
  maintenance: {
    cause: "The cluster is in maintenance.",
    fix: "End the maintenance when the work is done.",
    command: commandLine("maintenance", "off"),
  },
  "no-fence-device": { cause: "There is no fence device." },
};
export type Obstacle = keyof typeof OBSTACLES;

export type ProblemCode = keyof typeof PROBLEMS;
type Facts = { readonly [Code in ProblemCode]: Parameters<(typeof PROBLEMS)[Code]> };
const ROWS: { readonly [Code in ProblemCode]: (...facts: Facts[Code]) => Row } = PROBLEMS;

export function problem<Code extends ProblemCode>(key: Code, ...facts: Facts[Code]): Problem {
  const { code = key, level, title, ...details } = ROWS[key](...facts);
  return { code, level, title, ...given(details) };
}

/** A problem in one line. A fail count lasts until its cleanup, so whoever gets an alert must learn of that. */
export function problemLine({ message, title, cause, command, needsCleanup }: Problem): string {
  const text = message ?? (cause === undefined ? title : `${title}. ${cause}`);
  return needsCleanup ? `${sentence(text)} After the fix: ${command}` : text;
}

/** The form of `unfenceable` in the `problems` of a status, which has a message for each node. */
export function unfenceableMessage({ name, unfenceable }: NodeStatus): string[] {
  if (unfenceable === undefined) return [];
  return [`No device can fence ${name}, so its services cannot fail over if it is lost. ${unfenceable}`];
}

/** The form of `fence-failed` in the `problems` of a status. */
export function failedFenceMessage({ target, text = "no reason was given" }: FencingRecord): string {
  return `${target} could not be fenced (${text}), so its resources are not recovered. Repair the fence device, or power ${target} off and confirm it with "systole fence confirm ${target}".`;
}
