// The problems that a node finds on its machine when `doctor` asks. The node words them.

import type { MachineCode, ReceivedResult } from "../../protocol/peer/health-check.ts";
import type { Row, Section } from "./row.ts";

type Facts = [node: string, result: ReceivedResult];

const describe = (node: string, { topic, text, command }: ReceivedResult) => ({
  title: `The machine of ${node} needs attention`,
  message: text,
  topic,
  command,
  node,
});

const row = (meaning: string) => ({ severity: "warning", family: "machine", meaning, describe }) as const;

/** A row for a problem that the status shows too, some time later, under `code`. */
const ofStatus = (code: string, meaning: string) => ({ severity: "warning", code, meaning, describe }) as const;

/** The keys are the codes that a node sends. */
export const MACHINES = {
  "space-low": ofStatus("disk-low", "Less than 200 MiB are free for the state directory."),
  "priority-denied": ofStatus("priority-missing", "The system denies a node its scheduling priority."),
  "observer-failed": ofStatus("observer-disabled", "An observer is disabled on a node."),
  "pair-without-quorum": ofStatus(
    "no-failover",
    "One of two nodes has no quorum alone, by the file of the node that answers.",
  ),
  "changes-discarded": row("A node has kept a configuration whose changes were discarded."),
  "link-mtu": row("A link passes a small `ping`, but not one of 1232 bytes."),
  "host-name-wrong": row("`/etc/hosts` resolves one node's name to another node."),
  "watchdog-missing": row("A machine lacks the watchdog that the cluster relies on."),
  "secret-missing": row("A node lacks a secret or the key of a remote node, or a secret is not set."),
  "boot-disabled": row("Systole does not start at boot."),
  "unit-setting": row(
    "Systole's unit lets systemd kill the services with the node, allows too few tasks, lacks an order or a tie to Corosync, or is in an ordering cycle.",
  ),
  "tracking-by-marks": row("A node that runs as root has no delegated control group."),
  "started-outside": row("systemd starts a service of the cluster at boot, or through a trigger or another unit."),
  "restarted-outside": row("A drop-in makes systemd restart a service of the cluster."),
  "unit-uncovered": row("A unit starts a service that it does not stop."),
  "unit-untied": row("The unit of a resource starts that of another, and no constraint ties them."),
  "mounted-outside": row("`/etc/fstab` mounts the disk of a resource."),
  "address-not-kept": row("A restart of systemd-networkd would remove a virtual IP."),
  machine: row("A node of a later release reports a problem of its machine that this release does not know."),
} satisfies Record<MachineCode | "machine", Row<Facts>>;

const ofRelease = (node: string, message: string, command: string) =>
  ({ title: `The release of ${node} needs attention`, message, topic: "version", command, node }) as const;

/** What the comparison of the nodes' answers shows. */
export const ANSWERS = {
  "release-differs": {
    severity: "warning",
    meaning: "A node runs another release than the member with the newest one.",
    describe: ofRelease,
  },
  "node-silent": {
    severity: "warning",
    meaning: "A member has not answered `doctor`.",
    describe: (node: string) =>
      ofRelease(
        node,
        "The node did not respond. It is busy, or its release lacks this command. Run it on that node.",
        "systole --version",
      ),
  },
  "node-not-running": {
    severity: "warning",
    meaning: "No node runs on this machine, or its configuration does not load.",
    describe: (node: string | undefined, message: string, command: string) => ({
      title: "No node runs",
      message,
      command,
      node,
    }),
  },
} satisfies Section;
