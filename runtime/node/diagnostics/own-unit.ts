// Finds the systemd unit in which the node runs, and checks its settings.

import { readFileSync } from "node:fs";
import { orderingCycle, type Systemctl } from "../../../sdk/systemd/ordering.ts";
import { hasControlGroups } from "../../os/processes/control-groups.ts";
import { runTool } from "../../os/programs/run.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { NodeConfig } from "../config/config.ts";

export const COROSYNC_UNIT = "corosync.service";

/** Bounds the delay of a node's start by an unresponsive systemd. */
const DELEGATION_TIMEOUT_MS = 30_000;
/** Enough for a node with some plugins. Services come on top. */
const MIN_TASKS = 10_000;
/** Units that must outlast the node at shutdown, beyond systemd's defaults. */
const PREREQUISITES = ["remote-fs.target", COROSYNC_UNIT, "resource-agents-deps.target"];

/** The name of this process's service unit; undefined outside a unit. */
export function ownUnit(): string | undefined {
  const path = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
  return path.split("/").find((part) => part.endsWith(".service"));
}

export function usesCorosync({ transport }: Pick<NodeConfig, "transport">): boolean {
  return transport.name === "corosync";
}

export function propertyOf(properties: string, property: string): string {
  return new RegExp(`^${property}=(.*)$`, "m").exec(properties)?.[1] ?? "";
}

/**
 * Whether systemd delegates this process's cgroup to it. A node that another service has started shares that service's
 * cgroup.
 */
export async function isDelegated(): Promise<boolean> {
  const unit = ownUnit();
  if (unit === undefined) return false;
  const args = ["show", "--property=Delegate,MainPID", unit];
  const show = runTool(["systemctl", ...args], { timeoutMs: DELEGATION_TIMEOUT_MS });
  const { stdout } = await show.catch(() => ({ stdout: "" }));
  return propertyOf(stdout, "Delegate") === "yes" && propertyOf(stdout, "MainPID") === `${process.pid}`;
}

/**
 * Reports that the node has no control groups, and so tracks processes by marks (os/processes/marks.ts). That can lose
 * a process behind `su`, which matters only if the node runs as root. Call in the node's own process.
 */
export function trackingFindings(): readonly MachineResult[] {
  if (hasControlGroups() || process.geteuid?.() !== 0) return [];

  const text =
    "This node tracks the processes of its services by marks, because it has no delegated control group of version 2. A stop can miss a process that has detached behind su. Run the node in its systemd unit, with Delegate set.";
  return [{ code: "tracking-by-marks", topic: "limits", text, command: "systemctl status systole" }];
}

/** The settings of this unit that endanger services. */
export async function unitFindings(
  systemctl: Systemctl,
  name: string | undefined,
  needsCorosync = false,
): Promise<readonly MachineResult[]> {
  if (name === undefined) return [];

  const [properties, cycle] = await Promise.all([
    systemctl(["show", "--property=KillMode,OOMPolicy,TasksMax,After,PartOf,UnitFileState", name]),
    orderingCycle(systemctl, name),
  ]);
  const value = (property: string) => propertyOf(properties, property);

  const findings: MachineResult[] = [];
  // A node that was started by hand runs in the unit of another service, such as sshd.
  if (name.startsWith("systole") && ["disabled", "enabled-runtime", "linked"].includes(value("UnitFileState"))) {
    const text = `The unit ${name} does not start at boot, so after a reboot or a fence this node stays out of the cluster.`;
    findings.push({ code: "boot-disabled", topic: "cluster", text, command: `systemctl enable ${name}` });
  }
  if (["control-group", "mixed"].includes(value("KillMode"))) {
    const text = `The unit ${name} has KillMode=${value("KillMode")}: when the node exits, systemd kills its services, too. Set KillMode=process.`;
    findings.push({ code: "unit-setting", topic: "limits", text, command: `systemctl edit ${name}` });
  }
  if (["stop", "kill"].includes(value("OOMPolicy"))) {
    const text = `The unit ${name} has OOMPolicy=${value("OOMPolicy")}: when memory is short, systemd kills the node with all its services. Set OOMPolicy=continue.`;
    findings.push({ code: "unit-setting", topic: "limits", text, command: `systemctl edit ${name}` });
  }
  if (Number(value("TasksMax")) < MIN_TASKS && value("TasksMax") !== "") {
    const text = `The node and its services may have ${value("TasksMax")} tasks together. With more, services fail to start.`;
    findings.push({
      code: "unit-setting",
      topic: "limits",
      text,
      command: `systemctl set-property ${name} TasksMax=infinity`,
    });
  }

  const missing = PREREQUISITES.filter((unit) => !value("After").split(" ").includes(unit));
  if (missing.length > 0 && value("After") !== "") {
    const text = `At a shutdown, systemd can stop file systems or Corosync while services still need them. Add to the unit ${name}: After=${missing.join(" ")}`;
    findings.push({ code: "unit-setting", topic: "limits", text, command: `systemctl edit ${name}` });
  }

  if (needsCorosync && name.startsWith("systole") && !value("PartOf").split(" ").includes(COROSYNC_UNIT)) {
    const text = `A restart of Corosync, as by its upgrade, gets this node fenced. Add to the unit ${name}: PartOf=${COROSYNC_UNIT}`;
    findings.push({ code: "unit-setting", topic: "cluster", text, command: `systemctl edit ${name}` });
  }

  if (cycle !== undefined) {
    const text = `Units are ordered in a cycle: ${cycle}. At a shutdown, systemd can then unmount file systems under running services. Remove one of these orders.`;
    findings.push({ code: "unit-setting", topic: "limits", text, command: `systemd-analyze verify ${name}` });
  }

  return findings;
}
