// The runtime of `systole export fence`: runs a fence device plugin as a Pacemaker fence agent. The plugin is embedded
// in the exported file, and gets the same capabilities as on a node.

import { setTimeout as wait } from "node:timers/promises";
import { AgentError } from "../../../sdk/mod.ts";
import { MAX_CREDENTIAL_BYTES, readStreamBounded } from "../../os/bounded-read.ts";
import { createController } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { processOutput } from "../../os/terminal.ts";
import type { InProcessContext } from "../../plugin-host/in-process.ts";
import { createInstance, type InstanceDeps, inProcessContextOf, openLimits } from "../../plugin-host/in-process.ts";
import type { Manifest } from "../../plugin-host/manifests.ts";
import { type EmbeddedNative, loadEmbeddedNative } from "../embedded-native.ts";
import { type AgentAdapter, allOptions, genericAdapter } from "./adapter.ts";
import { ADAPTERS } from "./adapters/all.ts";
import { type LoadedDevice, loadDevice } from "./device.ts";
import { metadataText } from "./metadata.ts";
import { type AgentOption, OptionValues, readArguments, readLines } from "./options.ts";
import { combineTargets, type Device, type PowerTimings, powerOff, powerOn, reboot, withTimeout } from "./power.ts";

/** The data embedded in the exported file. */
export interface Exported {
  /** The name at export time. The file may have been renamed or linked since. */
  readonly name: string;
  /** The version of Systole that exported it. */
  readonly version: string;
  /** The bundle of the device, an ES module, in base64. */
  readonly device: string;
  readonly native: EmbeddedNative | undefined;
}

const EXIT = { ok: 0, failed: 1, off: 2 } as const;
/** Effectively no limit: the caller kills the agent at its own timeout. */
const NO_LIMIT_MS = 2_000_000_000;
/** The actions that only print the metadata. */
const WITHOUT_DEVICE: ReadonlySet<string> = new Set(["metadata", "meta-data", "manpage"]);

/**
 * Runs the action from the command line or standard input, then exits the process, because the device may still have
 * requests pending.
 */
export async function runAgent(exported: Exported): Promise<never> {
  // If the event loop drains early, nothing was done.
  process.exitCode = EXIT.failed;
  try {
    const { plugin, manifest } = await loadDevice(exported.name, exported.device);
    process.exit(await perform(exported, plugin, manifest, process.argv.slice(2)));
  } catch (error) {
    processOutput.err(`${exported.name}: ${errorText(error)}\n`);
    process.exit(EXIT.failed);
  }
}

/** Returns the exit code. */
async function perform(
  { name, version, native }: Exported,
  plugin: LoadedDevice["plugin"],
  manifest: Manifest,
  args: readonly string[],
): Promise<number> {
  const adapter = ADAPTERS.find(({ names }) => names.includes(name)) ?? genericAdapter(manifest);
  const options = allOptions(adapter);
  const given = args.length > 0 ? readArguments(args, options) : readLines(await standardInput());
  const values = new OptionValues(given, options);
  const action = (given.get("action") ?? values.text("action") ?? "").toLowerCase();

  if (values.flag("version")) await print(version);
  else if (values.flag("help")) await print(helpText(name, manifest, options));
  else if (WITHOUT_DEVICE.has(action)) {
    const canList = manifest.functions.includes("list");
    await print(metadataText({ name, summary: manifest.summary, options, canList }).trimEnd());
  } else {
    if (native !== undefined) loadEmbeddedNative(native);
    return await withDevice({ name, adapter, values, action }, plugin, manifest);
  }
  return EXIT.ok;
}

async function standardInput(): Promise<string> {
  try {
    return (await readStreamBounded(process.stdin, MAX_CREDENTIAL_BYTES)).toString();
  } catch (error) {
    throw new AgentError("arguments", `The options on standard input cannot be read: ${errorText(error)}`);
  }
}

/** A partial write, to a full disk or a closed pipe, is a failure. */
async function print(text: string): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    process.stdout.once("error", reject);
    process.stdout.write(`${text}\n`, (error) => (error ? reject(error) : resolve()));
  });
}

interface Task {
  readonly name: string;
  readonly adapter: AgentAdapter;
  readonly values: OptionValues;
  readonly action: string;
}

async function withDevice(task: Task, plugin: LoadedDevice["plugin"], manifest: Manifest): Promise<number> {
  const { adapter, values, action, name } = task;
  const timings = timingsOf(values, manifest);
  const { parameters, targets = [] } = await adapter.toRequest(values, { useNetwork: action !== "validate-all" });
  const instance = await createInstance(manifest, name, parameters, instanceDeps(name, values.flag("verbose")));

  const call = async <Result>(
    signal: AbortSignal,
    perform: (context: InProcessContext) => Promise<Result> | Result,
  ) => {
    const controller = createController(signal);
    try {
      return await perform(inProcessContextOf(instance.caller(controller.signal)));
    } finally {
      controller.abort(new Error("The call has ended."));
    }
  };

  const { spec } = plugin;
  const [target] = targets;
  const device: Device = {
    power: (of, signal) => call(signal, (context) => spec.power(of, context)),
    setPower: (of, want, signal) => call(signal, (context) => spec.setPower(of, want, context)),
    check: (signal) => call(signal, (context) => spec.check?.(context)),
    list: async (signal) => (await call(signal, (context) => spec.list?.(context))) ?? [],
  };
  const warn = (text: string): void => processOutput.err(`${name}: ${instance.redact(text)}\n`);

  try {
    switch (action) {
      case "validate-all":
        if (adapter.needsPlug && target === undefined) throw noPlug();
        return EXIT.ok;
      case "monitor":
        await withTimeout(timings.requestMs, (signal) => device.check(signal));
        return EXIT.ok;
      case "list":
      case "list-status": {
        const lines = await withTimeout(timings.requestMs, (signal) => listed(device, task, signal));
        if (lines.length > 0) await print(lines.join("\n"));
        return EXIT.ok;
      }
      default:
        if (target === undefined) throw noPlug();
        return await withTarget(
          { ...task, warn },
          targets.length > 1 ? { ...device, ...combineTargets(device, targets) } : device,
          target,
          timings,
        );
    }
  } catch (error) {
    throw new Error(inOptions(instance.redact(errorText(error)), adapter));
  }
}

const noPlug = () => new AgentError("not-configured", "The option plug is missing: the outlet or machine to switch.");

/** Translates the device's parameter names in a message to the user's option names. */
function inOptions(text: string, { calls = {} }: AgentAdapter): string {
  return text.replace(/\w+/g, (word) => calls[word] ?? word);
}

async function listed(device: Device, { values, action }: Task, signal: AbortSignal): Promise<string[]> {
  const separator = values.text("separator") ?? ",";
  const lines: string[] = [];
  for (const { target, name = "" } of await device.list(signal)) {
    const power = action === "list" ? [] : [(await device.power(target, signal)).toUpperCase()];
    lines.push([target, name, ...power].join(separator));
  }
  return lines;
}

async function withTarget(
  { action, warn }: Task & { readonly warn: (text: string) => void },
  device: Device,
  target: string,
  timings: PowerTimings,
) {
  const power = async () => await withTimeout(timings.requestMs, (signal) => device.power(target, signal));
  const done = async (text: string): Promise<number> => {
    // The action has succeeded even if the output is lost.
    await print(`Success: ${text}`).catch(() => undefined);
    return EXIT.ok;
  };

  if (["off", "reboot"].includes(action)) await wait(timings.delayMs);
  switch (action) {
    case "status": {
      const is = await power();
      if (is === "unknown") throw new AgentError("generic", "The device reports an unknown power state.");
      await print(`Status: ${is.toUpperCase()}`);
      return is === "on" ? EXIT.ok : EXIT.off;
    }
    case "off":
      await powerOff(device, target, timings);
      return await done("Powered OFF");
    case "on":
      await powerOn(device, target, timings);
      return await done("Powered ON");
    case "reboot": {
      const warning = await reboot(device, target, timings);
      if (warning !== undefined) warn(warning);
      return await done("Rebooted");
    }
    default:
      throw new AgentError("unimplemented", `Unsupported action "${action}".`);
  }
}

/**
 * The timings from the options. `disable_timeout`, which is the default under Pacemaker, lifts the time limits, so that
 * only the caller's timeout applies.
 */
function timingsOf(values: OptionValues, { device }: Manifest): PowerTimings {
  const disableTimeout =
    values.text("disable_timeout")?.toLowerCase() ?? `${process.env["PCMK_service"] === "pacemaker-fenced"}`;
  const limit = (ms: number): number => (/^(1|yes|on|true)$/.test(disableTimeout) ? NO_LIMIT_MS : ms);
  const timeMs = (name: string, declaredMs = 0): number =>
    values.text(name) === undefined ? declaredMs : values.milliseconds(name);
  return {
    delayMs: values.milliseconds("delay"),
    changeMs: limit(values.milliseconds("power_timeout")),
    waitMs: values.milliseconds("power_wait"),
    timing: { settleMs: timeMs("settle_time", device?.settleMs), minOffMs: timeMs("min_off_time", device?.minOffMs) },
    // Always limited: Pacemaker recovers nothing until the reboot has returned.
    refusalsMs: values.milliseconds("power_timeout"),
    pauseMs: values.milliseconds("stonith_status_sleep"),
    requestMs: limit(values.milliseconds("login_timeout") + values.milliseconds("shell_timeout")),
    retriesOn: values.number("retry_on"),
  };
}

/** There is no node or cluster here, so state and events are discarded. */
function instanceDeps(nodeName: string, isVerbose: boolean): InstanceDeps {
  const state = { get: () => undefined, set: () => undefined, remove: () => undefined };
  const noDaemon = (): never => {
    throw new AgentError("unimplemented", "A fence agent cannot start a daemon.");
  };
  return {
    nodeName,
    states: { of: () => state, instances: () => [] },
    daemons: { of: noDaemon, has: () => false, describe: async () => undefined },
    limits: openLimits(() => undefined),
    childEnvironment: {},
    log: ({ text }) => void (isVerbose && processOutput.err(`${text}\n`)),
    onEvent: () => undefined,
    onAttribute: () => undefined,
  };
}

function helpText(name: string, { summary }: Manifest, options: readonly AgentOption[]): string {
  const lines = options.map(({ name: option, short, type, text }) => {
    const written = `--${option.replaceAll("_", "-")}${type === "boolean" ? "" : " VALUE"}`;
    return `  ${short === undefined ? "   " : `-${short},`} ${written.padEnd(32)} ${text}`;
  });
  const usage = `${name} --action=off|on|reboot|status|monitor|metadata ...`;
  return [
    `${name}: ${summary}`,
    "",
    usage,
    "Without options it reads NAME=VALUE lines from standard input.",
    "",
    ...lines,
  ].join("\n");
}
