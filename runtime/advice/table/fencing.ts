// The problems of fencing, as rows of the problem table (row.ts). In a `describe`, `held` lists the resources that
// cannot be recovered until the node is fenced, and `gap` says why no device can fence it.

import { commandLine } from "../../model/command-line.ts";
import { NO_FENCE_DEVICE, named, sentence } from "../../model/status/format.ts";
import type { FenceAdvice, FencingRecord, NodeStatus } from "../../model/status/schema.ts";
import { UNFENCED_PAIR, UNFENCED_REMEDY } from "../../model/two-nodes.ts";
import * as phrases from "./phrases.ts";
import { type Names, quoting, type Section, withFix } from "./row.ts";

const CREATE_DEVICE = commandLine("fence-device", "create");
const FENCE_OBSTACLES = {
  quorum: { reason: "the quorum needs it", end: "the others have quorum without it: start the missing nodes" },
  maintenance: { reason: "it is in maintenance", end: "the maintenance ends" },
  turn: { reason: "another node is fenced first", end: "that has succeeded" },
};

const WITHOUT_FENCING = "a lost node counts as off, although it may still run and damage data.";

const RISK = { severity: "advice", list: "fencingRisks", describe: quoting("Fencing has a weakness") } as const;

export const FENCING = {
  "no-fence-device": {
    severity: "critical",
    meaning: "Fencing is enabled, and there is no device, so nothing starts.",
    describe: () => ({
      title: "Nothing starts without a fence device",
      message: NO_FENCE_DEVICE,
      cause: "Fencing is enabled, and no fence device is configured.",
      fix: "Add a device that can power off each node.",
      command: CREATE_DEVICE,
    }),
  },
  "fencing-disabled": {
    severity: "expected",
    meaning: "Fencing is disabled.",
    describe: (hasDevice: boolean) => ({
      title: "Fencing is disabled",
      message: `Fencing is disabled: ${WITHOUT_FENCING}`,
      cause: `stonith-enabled is false: ${WITHOUT_FENCING}`,
      fix: hasDevice ? "Enable fencing." : "Add a fence device, then enable fencing.",
      command: hasDevice ? commandLine("property", "set", "stonith-enabled", "true") : CREATE_DEVICE,
    }),
  },
  "unfenced-pair": {
    severity: "expected",
    code: "fencing-disabled",
    meaning: "Fencing is disabled on two nodes, so nothing fails over.",
    describe: () => ({
      title: "Fencing is disabled, so nothing fails over between these two nodes",
      message: UNFENCED_PAIR,
      fix: `Add a fence device and enable fencing. ${UNFENCED_REMEDY}`,
      command: CREATE_DEVICE,
    }),
  },
  unfenceable: {
    severity: "warning",
    meaning: "No device can fence a node.",
    describe: (nodes: Names, gap: FenceAdvice) => ({
      title: `No device can fence ${named(nodes)}, so a loss would not fail over`,
      command: commandLine("fencing"),
      ...gap,
      subject: nodes.join(", "),
      node: nodes.length === 1 ? nodes[0] : undefined,
    }),
  },
  "shared-disk-lost": {
    severity: "warning",
    meaning: "A node cannot read the shared disk for fencing.",
    describe: (node: string) => ({
      ...withFix(
        `${node} cannot read the shared disk for fencing, so it gets only the services that no other node can run`,
        `Restore the path from ${node} to that disk.`,
      ),
      command: commandLine("fencing"),
      node,
    }),
  },
  "node-unclean": {
    severity: "critical",
    blocks: ["upgrade"],
    meaning: "A node is lost, and not fenced yet.",
    describe: (node: NodeStatus, held: Names) => ({
      title: `${node.name} is not fenced yet`,
      cause: `${node.name} is unclean${phrases.because(node.reason)}.${phrases.heldText(node, held)}`,
      fix:
        node.connection?.host === undefined
          ? "If the fence succeeds, the cluster recovers by itself."
          : `The cluster stops ${node.connection.host}, or fences its node, and then recovers by itself.`,
      node: node.name,
    }),
  },
  // The fencer only knows that it found no usable device. The configuration tells why.
  "fence-failed": {
    severity: "critical",
    blocks: ["upgrade"],
    meaning: "The fence of a lost node has failed, or is impossible.",
    describe: (node: NodeStatus, held: Names, fence: FencingRecord | undefined) => {
      const { name, fenceAdvice: gap } = node;
      const cause = gap?.cause ?? sentence(`The fence failed: ${fence?.text ?? "no reason was given"}`);
      return {
        title: `${name} ${gap === undefined ? "could not" : "cannot"} be fenced`,
        cause: cause + phrases.heldText(node, held),
        epochMs: gap === undefined ? fence?.epochMs : undefined,
        fix: `${gap?.fix ?? "Repair the fence device; the cluster retries by itself."} ${phrases.lastResort(name)}`,
        command: gap?.command ?? commandLine("fencing"),
        node: name,
      };
    },
  },
  "fence-waits": {
    severity: "critical",
    meaning: "A fence is due, but waits for quorum, the end of maintenance, or another fence.",
    describe: (node: string, { cause, obstacle }: NonNullable<NodeStatus["waitingFence"]>) => ({
      title: `${node} has to be fenced, but ${FENCE_OBSTACLES[obstacle].reason}`,
      cause: `The fence is due because ${cause}. Resources that are in doubt there stay blocked, and the others run on.`,
      fix: `${node} is fenced as soon as ${FENCE_OBSTACLES[obstacle].end}, but a failed stop is tried again first. To avoid the fence: if a service is blocked, repair it or stop it by hand, and run "systole resource cleanup ID". If none is, run "systole stop" on ${node}, and start it again.`,
      node,
    }),
  },
  "fence-held": {
    severity: "critical",
    code: "fence-waits",
    blocks: ["upgrade"],
    meaning: "A node is lost, and is not fenced while the cluster is in maintenance.",
    describe: (node: NodeStatus, held: Names) => ({
      title: `${node.name} is not fenced while the cluster is in maintenance`,
      cause: `${node.name} is unclean${phrases.because(node.reason)}.${phrases.heldText(node, held)}`,
      fix: `When the maintenance ends, ${node.name} is fenced, and its services are recovered. This command shows what that would do.`,
      command: commandLine("maintenance", "off", "--plan"),
      node: node.name,
    }),
  },
  "fencing-impaired": {
    severity: "warning",
    meaning: "A fence device or a watchdog needs attention.",
    describe: quoting("Fencing needs attention"),
  },
  "plug-shared": {
    severity: "warning",
    meaning: "A fence can power off the wrong machine.",
    describe: quoting("A fence can power off the wrong machine"),
  },
} satisfies Section;

/** The weaknesses of devices that work now. */
export const FENCE_RISKS = {
  "host-not-covered": { ...RISK, meaning: "A virtual machine cannot be fenced if its host fails." },
  "zone-not-covered": { ...RISK, meaning: "The cloud cannot confirm a fence in a disrupted zone." },
  "bmc-only": { ...RISK, meaning: "A BMC cannot fence if it loses power with its server." },
  "short-head-start": { ...RISK, concernsUpgrade: true, meaning: "Two nodes can power each other off." },
  "short-fence-timeout": {
    ...RISK,
    concernsUpgrade: true,
    meaning: "A device's timeout is shorter than its switch time.",
  },
} satisfies Section;

/** The form of `unfenceable` in the `problems` of a status, which has a message for each node. */
export function unfenceableMessage({ name, unfenceable }: NodeStatus): string[] {
  if (unfenceable === undefined) return [];
  return [`No device can fence ${name}, so its services cannot fail over if it is lost. ${unfenceable}`];
}

/** The form of `fence-failed` in the `problems` of a status. */
export function failedFenceMessage({ target, text = "no reason was given" }: FencingRecord): string {
  return `${target} could not be fenced (${text}), so its resources are not recovered. Repair the fence device, or power ${target} off and confirm it with "systole fence confirm ${target}".`;
}
