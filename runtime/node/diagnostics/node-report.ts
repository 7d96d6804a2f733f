// Collects a node's part of `systole report`: release and machine, configuration, the end of the log, and the latest
// plans. Everything is redacted.

import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { arch, cpus, freemem, hostname, loadavg, release, totalmem, uptime } from "node:os";
import { setImmediate as turn } from "node:timers/promises";
import { formatXml } from "../../formats/xml.ts";
import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import { BLOT, withoutMarked } from "../../model/secrets.ts";
import { isSecretName } from "../../model/values/secret-name.ts";
import { errorText } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { NodeReportFile } from "../../protocol/peer/node-report.ts";
import type { DisturbingPlan } from "../../services/messages.ts";
import type { NodeConfig } from "../config/config.ts";
import { ownUnit } from "./own-unit.ts";
import type { Redactor } from "./redactor.ts";

const LOG_BYTES = 256 * 1024;
/** This many lines fit into the output limit of a program. */
const JOURNAL_LINES = 1_000;
/** A third of the RPC timeout (protocol/peer/rpc.ts), so that the rest of the report still arrives. */
const JOURNAL_TIMEOUT_MS = 10_000;
/** Total for all plans, to bound the work beside the node's regular duties. */
const PLAN_CHARACTERS = 4 * 1024 * 1024;

export interface NodeReportDeps {
  readonly config: NodeConfig;
  readonly version: string;
  readonly redactor: Redactor;
  readonly plugins: Pick<PluginHost, "shownArbiter">;
  readonly cib: Element;
  /** The latest plans that have stopped, restarted or moved resources, oldest first. */
  readonly plans: readonly DisturbingPlan[];
  /** The systemd unit whose journal has the log. Default: the unit of this process. */
  readonly unit?: string;
}

/** Never rejects: a file that cannot be read says why instead. */
export async function collectNodeReport(source: NodeReportDeps): Promise<readonly NodeReportFile[]> {
  const redact = await source.redactor.historyRedactor(source.cib);
  const log = await logOf(source).catch((error: unknown) => `The log cannot be read here: ${errorText(error)}\n`);
  return [
    { name: "machine.json", text: json(machineFacts(source.version)) },
    { name: "node.json", text: json(await redactedConfig(source)) },
    { name: "log.txt", text: redact(log) },
    ...(await plansOf(source)),
  ];
}

function json(value: object): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}

function machineFacts(version: string): object {
  return {
    systole: version,
    node: process.version,
    host: hostname(),
    kernel: release(),
    processor: arch(),
    processors: cpus().length,
    memoryBytes: totalmem(),
    freeMemoryBytes: freemem(),
    load: loadavg(),
    uptimeSeconds: Math.round(uptime()),
    time: new Date().toISOString(),
  };
}

/** The effective configuration, with defaults. Plugin signing keys are omitted as irrelevant. */
async function redactedConfig({ config, plugins }: NodeReportDeps): Promise<object> {
  const { arbiter, transport, pluginSignatures, ...others } = config;
  const parameters = Object.fromEntries(
    Object.entries(transport.parameters).map(([name, value]) => [
      name,
      isSecretName(name) ? BLOT : redactedValue(value),
    ]),
  );
  return {
    ...others,
    // No rule tells which variables hold credentials.
    agentEnvironment: Object.fromEntries(Object.keys(config.agentEnvironment).map((name) => [name, BLOT])),
    transport: { name: transport.name, parameters },
    pluginSignatures: { policy: pluginSignatures.policy },
    ...(arbiter === undefined ? {} : { arbiter: await plugins.shownArbiter(arbiter) }),
  };
}

/** Redacts the passwords that can be recognized within a text. */
function redactedValue(value: unknown): unknown {
  return typeof value === "string" ? withoutMarked(value) : value;
}

async function logOf({ config, unit = ownUnit() }: NodeReportDeps): Promise<string> {
  if (config.log.file !== undefined) return tail(config.log.file);
  if (unit === undefined)
    return 'The log goes to stderr, so this report cannot include it. Set "log.file" in the configuration.\n';
  const args = ["--unit", unit, "--lines", `${JOURNAL_LINES}`, "--output", "short-iso", "--no-pager", "--quiet"];
  return (await runTool(["journalctl", ...args], { timeoutMs: JOURNAL_TIMEOUT_MS })).stdout;
}

/** The last whole lines of a file. */
function tail(file: string): string {
  const handle = openSync(file, "r");
  try {
    const { size } = fstatSync(handle);
    const bytes = Buffer.alloc(Math.min(size, LOG_BYTES));
    const read = readSync(handle, bytes, 0, bytes.length, size - bytes.length);
    const text = bytes.toString("utf8", 0, read);
    return size > LOG_BYTES ? text.slice(text.indexOf("\n") + 1) : text;
  } finally {
    closeSync(handle);
  }
}

/** The inputs of the latest plans, for `systole simulate`: newest first, up to the size limit. */
async function plansOf({ plans, redactor }: NodeReportDeps): Promise<NodeReportFile[]> {
  const files: NodeReportFile[] = [];
  let characters = 0;
  for (const { cib, epochMs } of [...plans].reverse()) {
    await turn();
    const text = formatXml(atMoment(await redactor.redactCib(cib), epochMs), { indent: " " });
    characters += text.length;
    if (characters > PLAN_CHARACTERS) break;
    files.push({ name: `plans/${new Date(epochMs).toISOString().replaceAll(":", "-")}.xml`, text });
  }
  return files;
}

/** Pins the time at which a later simulation plans. */
export function atMoment(cib: Element, epochMs: number): Element {
  return withAttributes(cib, { "execution-date": `${Math.floor(epochMs / 1000)}` });
}
