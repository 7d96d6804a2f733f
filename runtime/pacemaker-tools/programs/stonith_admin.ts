// stonith_admin: fences nodes, and shows the fence history and the devices.

import { setTimeout as sleep } from "node:timers/promises";
import { confirmFenced } from "../../client/fencing.ts";
import { fulfils } from "../../client/nodes/fence-outcome.ts";
import { plan } from "../../model/edits/plan.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import type { FenceAction } from "../../services/fencer/types.ts";
import { remoteState } from "../../services/remote/node-state.ts";
import { type Exit, ToolError, toToolError } from "../exit-codes.ts";
import { cleanupEdits, completedEpochMs, hasTarget } from "../fencing/events.ts";
import { deregisterLevel, registerLevel } from "../fencing/levels.ts";
import {
  checkDevice,
  type Output,
  printDevices,
  printHistory,
  printLastFenced,
  printList,
  printTargets,
} from "../fencing/queries.ts";
import { requestFence } from "../fencing/request.ts";
import { cdata, warningPrinter } from "../output.ts";
import { defineTool, type ParsedOptions } from "../tool.ts";

/** Covers several fencing levels, or a watchdog. The devices' own timeouts usually end a fence long before. */
const DEFAULT_TIMEOUT_MS = 600_000;
/** The limit of --timeout, --tolerance and --delay: one day. Timers overflow after 24 days. */
const MAX_DURATION_MS = 86_400_000;

const COMMANDS = {
  fence: { aliases: "F", value: "NODE", help: "Power off a node" },
  reboot: { aliases: "B", value: "NODE", help: "Power off a node, and then power it on" },
  unfence: { aliases: "U", value: "NODE", help: "Power on a node, or restore its access to storage" },
  confirm: { aliases: "C", value: "NODE", help: "Declare that a node is off. If it is not, its services run twice" },
  history: { aliases: "H", value: "NODE", help: "Show the last fence of a node or of '*'; with --verbose, all" },
  last: { aliases: "h", value: "NODE", help: "Show when a node was last fenced" },
  list: { aliases: "l", value: "NODE", help: "List the devices that can fence a node" },
  "list-registered": { aliases: "L", help: "List the enabled devices" },
  "list-installed": { aliases: "I", help: "List the fence agents of this machine, and Systole's own" },
  metadata: { aliases: "M", help: "Show the metadata of --agent" },
  validate: { aliases: "K", help: "Check the parameters for --agent" },
  "list-targets": { aliases: "s", value: "DEVICE", help: "List the nodes that a device is used for" },
  query: { aliases: "Q", value: "DEVICE", help: "Check that a device reads the power state of its nodes" },
  "register-level": { aliases: "r", value: "TARGET", help: "Add a fencing level for NAME, @PATTERN or ATTR=VALUE" },
  "deregister-level": { aliases: "d", value: "TARGET", help: "Remove a fencing level" },
} as const;

const OPTIONS = {
  ...COMMANDS,
  cleanup: { aliases: "c", help: "With --history, clear the finished events" },
  broadcast: { aliases: "b", help: "With --history. Every node has the whole history already" },
  quiet: { aliases: "q", help: "With --history, show only the time, in seconds since 1970. With --validate, nothing" },
  "as-node-id": { aliases: "n", help: "With --last, NODE is an id" },
  agent: { aliases: "a", value: "AGENT", help: "A fence agent, such as fence_ipmilan or systole/ipmi" },
  option: { aliases: "o", value: "NAME=VALUE", help: "A parameter for --validate; may be repeated" },
  "env-option": { aliases: "e", value: "NAME", help: "The same, with the value of the variable OCF_RESKEY_NAME" },
  index: { aliases: "i", value: "LEVEL", help: "The number of a fencing level, 1 to 9" },
  device: { aliases: "v", value: "DEVICE", help: "A device of the fencing level; may be repeated" },
  timeout: { aliases: "t", value: "SECONDS", help: "How long to wait for a fence (default: 600)" },
  tolerance: { value: "SECONDS", help: "Do nothing if the same fence has succeeded within this time" },
  delay: { aliases: "y", value: "SECONDS", help: "Wait before the fence, in addition to the device's delay" },
  tag: { aliases: "T", value: "TAG", help: "Add this to the caller's name in the events" },
} as const;

type Command = keyof typeof COMMANDS;
type Given = ParsedOptions<typeof OPTIONS>;

const isCommand = (name: string): name is Command => Object.hasOwn(COMMANDS, name);

function commandOf(options: Given): Command {
  const [command, other] = new Set(options.given.map(([name]) => name).filter(isCommand));
  if (command === undefined) throw new ToolError("usage", "No command is given. --help lists them.");
  if (other !== undefined) throw new ToolError("usage", `Give only one of --${command} and --${other}.`);
  if (command !== "history" && options.has("cleanup")) throw new ToolError("usage", "--cleanup needs --history.");
  return command;
}

function durationMs(options: Given, name: "timeout" | "tolerance" | "delay"): number {
  const text = options.get(name) ?? "0";
  if (name === "delay" && text === "-1")
    throw new ToolError("usage", "Systole does not support --delay=-1. The delays of a device always apply.");
  const value = parseMilliseconds(text);
  if (value !== undefined && value >= 0 && value <= MAX_DURATION_MS) return value;
  throw new ToolError("usage", `--${name} takes a number of seconds up to a day, not "${text}".`);
}

async function runFence(action: FenceAction, node: string, options: Given, output: Output): Promise<void> {
  const timeoutMs = durationMs(options, "timeout") || DEFAULT_TIMEOUT_MS;
  const toleranceMs = durationMs(options, "tolerance");
  const delayMs = durationMs(options, "delay");
  try {
    if (toleranceMs > 0 && (await isFencedRecently(output, node, action, toleranceMs))) return;
    await sleep(delayMs);
    const onDanger = warningPrinter("stonith_admin", output);
    await requestFence(await taggedSession(options, output), { node, action, timeoutMs }, { onDanger });
  } catch (error) {
    const { exit, message } = toToolError(error);
    throw new ToolError(exit, `Couldn't ${action === "on" ? "unfence" : "fence"} ${node}: ${message}`);
  }
}

/** For --tolerance: whether the same fence has succeeded within this time, and the node has not rejoined since. */
async function isFencedRecently(output: Output, node: string, action: FenceAction, withinMs: number): Promise<boolean> {
  const local = await output.localNode();
  const { cib, fencingHistory, epochMs } = await local.report();
  const last = fencingHistory.findLast((record) => record.state === "done" && hasTarget(record, node));
  if (last === undefined || !fulfils(last, { node, action })) return false;
  const isMember = local.nodes.some(({ name, member }) => member && name === last.target);
  // A remote node's `node_fenced` is reset when it connects again, and stays so even if that connection is lost.
  const hasReconnected = remoteState(cib, last.target)?.attributes["node_fenced"] === "0";
  const isBack = action !== "on" && (isMember || hasReconnected);
  return !isBack && Math.abs(epochMs - completedEpochMs(last)) < withinMs;
}

async function taggedSession(options: Given, output: Output) {
  const session = await output.process().session();
  return options.has("tag") ? { ...session, who: `${session.who} (${options.get("tag")})` } : session;
}

async function runHistory(node: string, options: Given, output: Output): Promise<void> {
  const inform = (text: string) => output.isXml || options.has("quiet") || output.print(`${text}\n`);
  if (options.has("cleanup")) {
    const { fencingHistory } = await (await output.localNode()).report();
    if (!output.cib.isLive) throw new ToolError("usage", "--cleanup works on the running cluster. Unset CIB_file.");
    const summary = `The fence history of ${node === "*" ? "all nodes" : node} is cleared.`;
    await output.cib.change((cib) => ({ ...plan(cleanupEdits(fencingHistory, cib, node), summary), confirmation: [] }));
    inform(`cleaning up fencing-history for node ${node}`);
    return;
  }
  if (options.has("broadcast")) inform("gather fencing-history from all nodes");
  await printHistory(output, node, options.has("quiet") ? "time" : options.has("verbose") ? "all" : "last");
}

function indexOf(options: Given): string {
  const index = options.get("index") ?? "";
  if (!/^[1-9]$/.test(index)) throw new ToolError("usage", "A fencing level needs --index with a number from 1 to 9.");
  return index;
}

function agentOf(options: Given): string {
  const agent = options.get("agent");
  if (agent === undefined) throw new ToolError("usage", "Name the fence agent with --agent.");
  return agent;
}

async function runMetadata(options: Given, output: Output): Promise<void> {
  const { agentMetadata } = await import("../agents/metadata.ts");
  const text = await agentMetadata(`stonith:${agentOf(options)}`, output);
  output.print(output.isXml ? `<metadata>${cdata(text)}</metadata>\n` : text);
}

async function runValidate(options: Given, output: Output): Promise<Exit> {
  const fromEnvironment = options.all("env-option").map((name) => {
    const value = output.process().env[`OCF_RESKEY_${name}`];
    if (value === undefined) throw new ToolError("usage", `The variable OCF_RESKEY_${name} is not set.`);
    return `${name}=${value}`;
  });
  const pairs = [...options.all("option"), ...fromEnvironment].map((text) => {
    // An agent reads one parameter from each line.
    const [, name, value = ""] = /^([\w.-]+)=(.*)$/.exec(text) ?? [];
    if (name === undefined) throw new ToolError("usage", "A parameter must be NAME=VALUE, on one line.");
    return [name, value] as const;
  });
  const device = { agent: agentOf(options), id: options.get("device"), parameters: Object.fromEntries(pairs) };
  const { validateDevice } = await import("../fencing/validate.ts");
  const silent = options.has("quiet") && !output.isXml ? { print: () => {}, printError: () => {} } : {};
  return validateDevice(device, durationMs(options, "timeout") || DEFAULT_TIMEOUT_MS, { ...output, ...silent });
}

const RUN: Readonly<
  Record<Exclude<Command, "validate">, (value: string, options: Given, output: Output) => Promise<unknown>>
> = {
  fence: (...call) => runFence("off", ...call),
  reboot: (...call) => runFence("reboot", ...call),
  unfence: (...call) => runFence("on", ...call),
  confirm: async (node, options, output) => confirmFenced(await taggedSession(options, output), node),
  history: runHistory,
  last: (node, options, output) => printLastFenced(output, node, options.has("as-node-id")),
  list: (node, _, output) => printDevices(output, node),
  "list-registered": (_, __, output) => printDevices(output),
  "list-installed": async (_, __, output) => {
    const { listAgents } = await import("../agents/lists.ts");
    printList(output, "installed fence devices", "device", await listAgents("stonith", undefined, output));
  },
  metadata: (_, options, output) => runMetadata(options, output),
  "list-targets": (device, _, output) => printTargets(output, device),
  query: (device, _, output) => checkDevice(output, device),
  "register-level": (target, options, { cib }) => {
    const index = indexOf(options);
    const devices = options.all("device").flatMap((list) => list.split(","));
    if (devices.length === 0) throw new ToolError("usage", "--register-level needs at least one --device.");
    return cib.change((current) => registerLevel(current, target, index, devices));
  },
  "deregister-level": (target, options, { cib }) => {
    const index = indexOf(options);
    return cib.change((current) => deregisterLevel(current, target, index));
  },
};

export const tool = defineTool({
  summary: "Fences nodes, and shows the fence history and the fence devices.",
  options: OPTIONS,
  unsupported: {
    "--register -R --deregister -D": 'Devices exist only in the configuration. Use "systole fence-device".',
  },
  supportsXml: () => true,
  placement: (options) => (options.has("history", "last") && !options.has("cleanup") ? "node" : "process"),
  run: async (options, context) => {
    const command = commandOf(options);
    const output = { ...context, isXml: options.get("output-as") === "xml" };
    if (command === "validate") return runValidate(options, output);
    await RUN[command](options.get(command) ?? "", options, output);
    return "ok";
  },
});
