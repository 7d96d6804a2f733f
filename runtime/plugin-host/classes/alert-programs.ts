// Runs Pacemaker alert agents. They get the alert and their instance attributes as environment variables, no arguments,
// and an unprivileged user. Source: Pacemaker Administration, "Alert Agents".

import { OCF_EXIT_CODES } from "../../../sdk/errors.ts";
import type { Alert } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { escapeControls, joinLines } from "../../model/one-line.ts";
import { type RunContext, runCommand } from "../../os/programs/run.ts";
import { findAccount } from "../../os/programs/user.ts";
import type { AlertSink } from "../../services/calls.ts";
import { statusNumber } from "../../services/executor/history.ts";
import { ResourceError } from "../plugin-error.ts";
import { allowedProgram } from "./allowed-programs.ts";

export interface AlertPrograms {
  readonly directories: readonly string[];
  /** Systole's version. */
  readonly version: string;
  /** The uid to use if Pacemaker's user does not exist. */
  readonly nobody: number;
  /** Variables that all programs get. */
  readonly environment: Readonly<Record<string, string>>;
}

const PACEMAKER_USER = "hacluster";

/** Pacemaker sets each variable under its earlier name too. */
const PREFIXES = ["CRM_alert_", "CRM_notify_"];
/** Pacemaker's word for every fencing action. The description names the action. */
const FENCING_TASK = "st_notify_fence";

const EXIT_TEXTS: Readonly<Record<number, string>> = {
  0: "ok",
  [OCF_EXIT_CODES.generic]: "error",
  [OCF_EXIT_CODES.arguments]: "invalid parameter",
  [OCF_EXIT_CODES.unimplemented]: "unimplemented",
  [OCF_EXIT_CODES.privileges]: "insufficient privileges",
  [OCF_EXIT_CODES["not-installed"]]: "not installed",
  [OCF_EXIT_CODES["not-configured"]]: "not configured",
  7: "not running",
  8: "promoted",
  9: "failed in promoted role",
  190: "degraded",
  191: "degraded while promoted",
};

const STATUS_TEXTS = { timeout: "Timed Out", error: "Error", "not-installed": "Not installed" } as const;

function factsOf(alert: Alert): Record<string, string> {
  switch (alert.kind) {
    case "node": {
      const more = { primary: `${alert.primary}`, text: alert.text, ...given({ at_risk: alert.atRisk?.toString() }) };
      return { node: alert.node, nodeid: `${alert.nodeId}`, desc: alert.state, ...more };
    }
    case "fencing": {
      const by = alert.by === undefined ? "" : ` by ${alert.by}`;
      const desc = `Operation ${alert.action} of ${alert.node}${by} for systole@${alert.sender}: ${alert.ok ? "OK" : alert.reason}`;
      return { node: alert.node, task: FENCING_TASK, desc, rc: alert.ok ? "0" : "1" };
    }
    case "resource": {
      const { status, rc } = alert;
      return {
        node: alert.node,
        rsc: alert.resource,
        task: alert.operation,
        interval: `${alert.intervalMs}`,
        rc: `${rc}`,
        target_rc: `${alert.targetRc}`,
        status: `${statusNumber(status)}`,
        exec_time: `${Math.round(alert.execTimeMs)}`,
        desc:
          alert.degraded === true ? alert.text : status === "done" ? (EXIT_TEXTS[rc] ?? `${rc}`) : STATUS_TEXTS[status],
      };
    }
    case "attribute":
      return {
        node: alert.node,
        nodeid: `${alert.nodeId}`,
        attribute_name: alert.name,
        attribute_value: alert.value ?? "",
      };
    case "dropped":
      return { desc: alert.text };
  }
}

function alertVariables(alert: Alert, version: string): Readonly<Record<string, string>> {
  const { kind, sequence, timestamp, epochMs, recipient } = alert;
  const facts = {
    kind,
    version,
    node_sequence: `${sequence}`,
    timestamp,
    timestamp_epoch: `${Math.floor(epochMs / 1000)}`,
    timestamp_usec: `${epochMs % 1000}`.padStart(3, "0").padEnd(6, "0"),
    // Always set, because scripts read it under `set -u`.
    recipient: recipient ?? "",
    ...(alert.planned && { planned: "true" }),
    ...factsOf(alert),
  };
  return Object.fromEntries(
    PREFIXES.flatMap((prefix) =>
      Object.entries(facts).map(([name, value]) => [prefix + name, asVariable(name, value)]),
    ),
  );
}

/**
 * Makes a value safe for a variable. A description becomes one printable line, because agents log it unchanged. In
 * other values, only zero bytes are replaced, which would end the variable.
 */
function asVariable(name: string, text: string): string {
  return name === "desc" || name === "text" ? escapeControls(joinLines(text)) : text.replaceAll("\0", "\ufffd");
}

/** Runs the program for an alert. Without an alert, it only checks that the program could run. */
export async function runAlertProgram(
  { id, path, parameters }: AlertSink,
  alert: Alert | undefined,
  { directories, nobody, version, environment }: AlertPrograms,
  deps: RunContext,
): Promise<void> {
  const text = `Programs for alerts come from ${directories.join(", ") || "nowhere"} ("alertFolders" in this node's configuration); plugins are written systole:NAME.`;
  const program = await allowedProgram({ subject: id, path, settings: parameters }, { directories, text });
  const user = unprivileged(nobody);
  const context = { ...deps, ...given({ user }) };
  if (alert === undefined) return await requireExecutable(id, program, context);

  const env = { HOME: "/", ...environment, ...parameters, ...alertVariables(alert, version) };
  await runCommand(program, [], { env }, context);
}

/**
 * Throws unless the program's user may execute it. The kernel is asked, so the directories above it and ACLs count too.
 */
async function requireExecutable(subject: string, program: string, context: RunContext): Promise<void> {
  if (context.user === undefined) return;
  const { code } = await runCommand("test", ["-x", program], { allowFailure: true }, context);
  if (code === 0) return;

  const text = `the program ${program} runs as the user with the id ${context.user.uid}, who may not execute it. Allow that for the file and its directories (chmod 755).`;
  throw new ResourceError("privileges", subject, text);
}

/** Pacemaker's user, or nobody. Undefined if this node is not root. */
function unprivileged(nobody: number): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const { uid = 0, gid = 0 } = findAccount(PACEMAKER_USER) ?? {};
  return uid > 0 && gid > 0 ? { uid, gid } : { uid: nobody, gid: nobody };
}
