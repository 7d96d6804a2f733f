// The agent class `stonith`: runs installed `fence_NAME` agents as Pacemaker does, with options on stdin and the result
// as exit code.
//
// Storage fencing agents can report a false "off" when the storage has lost its registrations: all nodes then read as
// cut off, yet all can write. So their "off" counts only if this node reads as "on".
// Source: fence-agents, FenceAgentAPI.md; Pacemaker Explained, "Fencing".
//
// A plug is a device's name for a node. Unfencing is the "on" that gives a node access to the storage.

import { AgentError } from "../../../sdk/errors.ts";
import type { RunResult } from "../../../sdk/mod.ts";
import { agentRefusal, plugArgument } from "../../model/fence-agents.ts";
import { oneLine } from "../../model/one-line.ts";
import { foreignAgent } from "../../model/plugins/foreign-agents.ts";
import { readHostMap } from "../../model/values/host-map.ts";
import { isSecretName } from "../../model/values/secret-name.ts";
import { type RunContext, runCommand } from "../../os/programs/run.ts";
import type { DeviceCall, DeviceOutcome, OffTiming } from "../../services/calls.ts";
import { canFence, PROVIDES, targetName, UNFENCING } from "../../services/fencer/devices.ts";
import type { CallPlan } from "../calls/calls.ts";
import { devicePlan } from "../calls/devices.ts";
import { redact } from "../catalogue/redact.ts";
import { type ReadSecret, resolveSecrets } from "../catalogue/secret-references.ts";
import { dieWithParentPrefix } from "../sandbox/privileges.ts";
import { cutsOff, type FenceAgent, fenceAgentRefusal, InstalledFenceAgents } from "./installed-fence-agents.ts";

/** Parameters for the cluster, which the agent does not get. */
const CLUSTER_PARAMETERS = /^(pcmk_.*|priority|provides|stonith-timeout|action)$/;
/** The exit code with which an agent's `status` reports "off". */
const IS_OFF = 2;

/** The timing of a device that switches outlets, the same as the bundled devices for outlets declare. */
const OUTLET_TIMING: OffTiming = { settleMs: 2_000, minOffMs: 5_000 };

export class FenceAgents {
  readonly installed: InstalledFenceAgents;
  readonly #nodeName: string;
  readonly #environment: Readonly<Record<string, string>>;
  /** Ids of the devices that have unfenced this node. */
  readonly #unfenced = new Set<string>();

  constructor(directories: readonly string[], nodeName: string, environment: Readonly<Record<string, string>> = {}) {
    this.installed = new InstalledFenceAgents(directories, environment);
    this.#nodeName = nodeName;
    this.#environment = environment;
  }

  /** Whether the agent fences storage rather than power. Rejects if it is unusable. */
  async cutsOff(type: string, deps: RunContext): Promise<boolean> {
    return cutsOff(await this.#usable({ id: type, type, parameters: {} }, deps));
  }

  plan(
    call: DeviceCall,
    childEnvironment: RunContext["childEnvironment"],
    readSecret?: ReadSecret,
  ): CallPlan<DeviceOutcome> {
    return devicePlan(call, (signal) => this.#perform(call, { signal, childEnvironment }, readSecret));
  }

  async #perform(call: DeviceCall, deps: RunContext, readSecret?: ReadSecret): Promise<DeviceOutcome> {
    const { device: configured, verb, target } = call;
    // Fence agents cannot identify the machine.
    if (verb === "identity") return { outcome: "identity" };

    const { given, secrets } = await resolveSecrets(configured.parameters, configured.id, configured.id, readSecret);
    const device = { ...configured, parameters: given };
    const agent = await this.#usable(device, deps);
    const fencesStorage = cutsOff(agent);
    if (fencesStorage && verb !== "check") requireUnfencing(device);
    // Nothing can be checked before unfencing, after which the device is restarted.
    if (fencesStorage && verb === "check" && !this.#unfenced.has(device.id)) return { outcome: "done" };

    const action = actionOf(call);
    // An "on" that outlives a crash of this node could undo a later fence, such as the one for that crash.
    const prefix = verb === "setPower" && call.want === "on" ? await dieWithParentPrefix() : [];
    const [program = agent.path, ...args] = [...prefix, agent.path];
    const runForPlug = (plug: string | undefined): Promise<RunResult> => {
      const options = { ...optionsOf(device.parameters, plug, agent), action };
      const input = linesOf(device.id, options);
      return runCommand(program, args, { input, env: this.#environment, allowFailure: true }, deps);
    };

    const result = await runForPlug(target);
    const failed = (): DeviceOutcome => ({ outcome: "error", reason: formatFailure(device, action, result, secrets) });
    // Notes that this device has unfenced this node. That shows in a successful "on". After a restart of the node, it
    // shows in a reading that the node's key is still registered.
    const showsKey = verb === "power" ? target === this.#ownPlug(device) : call.want === "on";
    if (showsKey && result.code === 0) this.#unfenced.add(device.id);
    // A check passes also if it reads "off", because the device has answered.
    if (verb !== "power")
      return result.code === 0 || (verb === "check" && isOff(result)) ? { outcome: "done" } : failed();

    if (result.code === 0) return { outcome: "power", power: "on" };
    if (!isOff(result)) return failed();
    if (foreignAgent(`stonith:${device.type}`).switchesOutlets)
      return { outcome: "power", power: "off", timing: OUTLET_TIMING };
    if (!fencesStorage) return { outcome: "power", power: "off" };

    // The storage says "off". That is believed for this node itself, and for another only if this node reads as "on".
    const ownPlug = this.#ownPlug(device);
    if (ownPlug === target || (ownPlug !== undefined && (await runForPlug(ownPlug)).code === 0))
      return { outcome: "power", power: "off" };
    const reason = `${device.id} reports ${target} as fenced from its storage, but does not report the calling node ${this.#nodeName} as unfenced. The fence is not confirmed: the storage may have lost its registrations.`;
    return { outcome: "error", reason };
  }

  /** The device's name for this node, if it serves it. */
  #ownPlug({ parameters: settings }: DeviceCall["device"]): string | undefined {
    return canFence({ settings }, this.#nodeName) ? targetName({ settings }, this.#nodeName) : undefined;
  }

  /** Rejects with an AgentError if the agent cannot be used. */
  async #usable({ id, type, parameters }: DeviceCall["device"], deps: RunContext): Promise<FenceAgent> {
    const refusal = agentRefusal(type);
    if (refusal !== undefined) throw new AgentError("unimplemented", refusal);
    const agent = await this.installed.load(id, type, deps.childEnvironment);
    const agentProblem = fenceAgentRefusal(agent, parameters["pcmk_status_action"]);
    if (agentProblem !== undefined) throw new AgentError("unimplemented", agentProblem);
    return agent;
  }
}

/**
 * Throws unless a storage device declares unfencing. The fencer must know, because it treats a node that lost only its
 * storage differently from one without power.
 */
function requireUnfencing({ id, type, parameters }: DeviceCall["device"]): void {
  if (parameters[PROVIDES] === UNFENCING) return;
  const reason = `${id}: ${type} does storage fencing, not power fencing, so it must provide unfencing: systole resource update ${id} --meta ${PROVIDES}=${UNFENCING}`;
  throw new AgentError("not-configured", reason);
}

/** The agent's action for a call. The fencer has already applied `pcmk_off_action` and the like. */
function actionOf({ device, verb, want = "off" }: DeviceCall): string {
  if (verb === "setPower") return want;
  const usual = verb === "power" ? "status" : "monitor";
  return device.parameters[`pcmk_${usual}_action`] ?? usual;
}

/**
 * Whether the agent has reported "off", by its exit code and its output. The code alone is not enough: an interpreter
 * that cannot read its script also exits with 2, which would start a running node's services elsewhere.
 */
function isOff({ code, stdout }: RunResult): boolean {
  return code === IS_OFF && /\boff\b/i.test(stdout);
}

/**
 * The options for the agent. The target's plug goes into the parameter that `pcmk_host_argument` names, or else the
 * agent's usual one, unless the configuration sets that parameter.
 */
function optionsOf(
  parameters: Readonly<Record<string, string>>,
  target: string | undefined,
  { metadata }: FenceAgent,
): Record<string, string> {
  const options = Object.fromEntries(Object.entries(parameters).filter(([name]) => !CLUSTER_PARAMETERS.test(name)));
  if (target === undefined) return options;
  const declared = metadata.parameters.map(({ name }) => name);
  const argument = plugArgument(parameters, declared);
  // An agent without a plug parameter learns the mapped name only from `nodename`.
  if (argument === undefined) return { ...options, nodename: target };
  // One line only for the plug: of two, the later one would win.
  const others = Object.entries(options).filter(([name]) => !argument.aliases.includes(name));
  const plug = (argument.isFixed ? options[argument.name] : undefined) ?? target;
  const nodename = readHostMap(parameters["pcmk_host_map"] ?? "").nodes.get(target) ?? target;
  return { ...Object.fromEntries(others), nodename, [argument.name]: plug };
}

function linesOf(id: string, options: Readonly<Record<string, string>>): string {
  return Object.entries(options)
    .map(([name, value]) => {
      if (/[\r\n]/.test(name + value))
        throw new AgentError(
          "arguments",
          `${id}: the parameter ${oneLine(name)} has a line break, which a fence agent cannot read.`,
        );
      return `${name}=${value}\n`;
    })
    .join("");
}

function formatFailure(
  { type, parameters }: DeviceCall["device"],
  action: string,
  { code, stderr, stdout }: RunResult,
  referred: readonly string[],
): string {
  const secrets = Object.entries(parameters).flatMap(([name, value]) =>
    isSecretName(name) && value !== "" ? [value] : [],
  );
  const output = oneLine(redact(stderr.trim() || stdout.trim(), [...secrets, ...referred]), 300);
  return `${type} failed at "${action}" with exit code ${code}${output === "" ? " and no output" : `: ${output}`}`;
}
