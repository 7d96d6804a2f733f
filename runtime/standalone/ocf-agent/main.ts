// The runtime of `systole export ocf`: runs a resource agent plugin as an OCF agent under Pacemaker. The plugin is
// embedded in the exported file, and is called as on a node: a start is followed by monitors until the service runs.
// Source: OCF Resource Agent API 1.1.

import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { AgentError, OCF_EXIT_CODES } from "../../../sdk/mod.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { disclaimNode } from "../../os/processes/marks.ts";
import { processOutput } from "../../os/terminal.ts";
import { AgentCalls, openDaemons, openStateStore, runOperation } from "../../plugin-host/agent-operations.ts";
import type { InstanceDeps } from "../../plugin-host/in-process.ts";
import { openLimits } from "../../plugin-host/in-process.ts";
import { readParameters } from "../../plugin-host/manifests.ts";
import { verbOf } from "../../services/executor/ocf.ts";
import type { Operation } from "../../services/operation.ts";
import { type EmbeddedNative, loadEmbeddedNative } from "../embedded-native.ts";
import { type LoadedAgent, loadAgent } from "./agent.ts";
import { clusterOfPacemaker } from "./cluster.ts";
import { metadataText } from "./metadata.ts";
import { openRecord } from "./record.ts";

/** The data embedded in the exported file. */
export interface Exported {
  readonly name: string;
  /** The bundle of the agent, an ES module, in base64. */
  readonly agent: string;
  readonly native: EmbeddedNative | undefined;
}

const PARAMETER = "OCF_RESKEY_";
const META = "OCF_RESKEY_CRM_meta_";
/** The timeout of a call by hand. Pacemaker passes its own timeout. */
const MANUAL_TIMEOUT_MS = 3_600_000;
const DEFAULT_STATE_DIRECTORY = "/var/lib/pacemaker";
const ACTION_ALIASES: ReadonlySet<string> = new Set(["reload", "status"]);

/** Performs the action of the command line, and exits the process. */
export async function runAgent(exported: Exported): Promise<never> {
  process.exitCode = OCF_EXIT_CODES.generic;
  try {
    process.exit(await perform(exported, process.argv[2] ?? ""));
  } catch (error) {
    printExitReason(errorText(error));
    const isNotInstalled = error instanceof AgentError && error.code === "not-installed";
    process.exit(OCF_EXIT_CODES[isNotInstalled ? "not-installed" : "generic"]);
  }
}

/**
 * Prints a line to standard error in pure ASCII. Pacemaker 2.1.5 does not escape a "<" that follows a character outside
 * ASCII. It then misreads the result, and does not recover the service.
 */
function printLine(text: string): void {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  processOutput.err(`${text.replaceAll("…", "...").replace(/[\u0080-\uffff]/g, escaped)}\n`);
}

/** Pacemaker shows the last such line in its status. */
function printExitReason(reason: string): void {
  if (reason !== "") printLine(`${process.env["OCF_EXIT_REASON_PREFIX"] ?? "ocf-exit-reason:"}${reason}`);
}

async function perform({ name, agent, native }: Exported, wanted: string): Promise<number> {
  const loaded = await loadAgent(name, agent);
  const action = ACTION_ALIASES.has(wanted) ? (wanted === "status" ? "monitor" : "reload-agent") : wanted;
  if (action === "meta-data") {
    await new Promise((resolve) => process.stdout.write(metadataText(loaded.manifest), resolve));
    return OCF.ok;
  }

  disclaimNode();
  if (native !== undefined) loadEmbeddedNative(native);

  const parameters = valuesOf(PARAMETER, (key) => !key.startsWith(META) && key !== "OCF_RESKEY_crm_feature_set");
  if (action === "validate-all") return validate(loaded, parameters);
  if (verbOf(action) === undefined) {
    printExitReason(`${name} has no action "${wanted}".`);
    return OCF_EXIT_CODES.unimplemented;
  }

  const meta = valuesOf(META);
  const { around, daemons } = instanceDeps(name, meta["on_node"] ?? hostname());
  const calls = new AgentCalls({ load: async () => loaded }, around);
  const operation = operationOf(name, action, parameters, meta);

  // `wasPromoted` is false, because the agent reports its role with each monitor.
  const ending = await runOperation(operation, false, async (call) => {
    const plan = calls.plan(call);
    return await withDeadline(call.timeoutMs, (signal) => plan.perform(signal)).catch((error: unknown) =>
      plan.failed(error),
    );
  });

  daemons.close();
  printExitReason(ending.rc === OCF.ok ? "" : ending.reason);
  return ending.rc;
}

function validate({ manifest }: LoadedAgent, parameters: Readonly<Record<string, string>>): number {
  try {
    readParameters(manifest.parameters, parameters, manifest.name);
    return OCF.ok;
  } catch (error) {
    printExitReason(errorText(error));
    return OCF_EXIT_CODES["not-configured"];
  }
}

function valuesOf(prefix: string, isMeant: (key: string) => boolean = () => true): Record<string, string> {
  const found = Object.entries(process.env).filter(([key]) => key.startsWith(prefix) && isMeant(key));
  return Object.fromEntries(found.map(([key, value = ""]) => [key.slice(prefix.length), value]));
}

function operationOf(
  name: string,
  action: string,
  parameters: Readonly<Record<string, string>>,
  meta: Readonly<Record<string, string>>,
): Operation {
  const id = process.env["OCF_RESOURCE_INSTANCE"] ?? name;
  const intervalMs = Number(meta["interval"] ?? 0) || 0;
  return {
    transitionKey: `1:1:0:${randomUUID()}`,
    operationKey: `${id}_${action}_${intervalMs}`,
    resource: { id, class: "ocf", provider: "systole", type: name },
    action,
    intervalMs,
    startDelayMs: 0,
    parameters,
    meta,
    // Subtract the start-up time, because Pacemaker counts from the start of this process.
    timeoutMs: Math.max(1, (Number(meta["timeout"]) || MANUAL_TIMEOUT_MS) - Math.ceil(performance.now())),
  };
}

/**
 * The environment of the plugin. Its state is kept in a directory that survives a reboot, as on a Systole node: a
 * database must still know whose data it has.
 */
function instanceDeps(name: string, nodeName: string) {
  const directory = join(process.env["HA_VARLIB"] ?? DEFAULT_STATE_DIRECTORY, `systole-${name}`);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const states = openStateStore(join(directory, "state"));
  const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
  const record = openRecord(
    join(directory, `record-${encodeURIComponent(process.env["OCF_RESOURCE_INSTANCE"] ?? "")}`),
  );
  const cluster = { ...clusterOfPacemaker(), record: record.read };

  const around: InstanceDeps = {
    nodeName,
    states,
    daemons,
    cluster,
    childEnvironment: {},
    limits: openLimits(() => undefined),
    log: ({ level, text }) => (level === "debug" ? undefined : printLine(text)),
    onEvent: ({ text }) => printLine(text),
    onAttribute: cluster.setAttribute,
    replaceRecord: record.replace,
    // Pacemaker has no place for a report, and takes no request for an earlier monitor.
    onReport: (_, report) => (report?.degraded === undefined ? undefined : printLine(`degraded: ${report.degraded}`)),
  };
  return { around, daemons };
}
