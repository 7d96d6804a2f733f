// Performs DeviceCalls of `stonith:fence_NAME`: runs the fence agent of that name that is installed on this node, as Pacemaker does.
// It hears its options on stdin and answers with its exit code.
//
// Some agents switch no power but cut nodes off from their storage. A false "off" of theirs could come about in one more way: the storage has forgotten
// who may use it, so everybody reads as cut off, and everybody may write. So their word counts only if this node, which asks, reads itself as let in.
// Source: fence-agents, FenceAgentAPI.md; Pacemaker Explained, "Fencing".

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { AgentError, type RunResult } from "../../../../sdk/mod.ts";
import { oneLine } from "../../../model/one-line.ts";
import { soundsSecret } from "../../../model/secrets.ts";
import type { DeviceCall, DeviceOutcome } from "../../../services/calls.ts";
import { canFence, PROVIDES, targetName, UNFENCING } from "../../../services/fencer/devices.ts";
import { allowedProgram } from "../../programs/allowed.ts";
import { type RunSurroundings, runCommand } from "../../programs/run.ts";
import { redact } from "../catalogue/redact.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import type { CallPlan } from "./calls.ts";
import { devicePlan } from "./devices.ts";

/** Of the cluster, not of the agent. */
const NOT_TOLD = /^(pcmk_.*|priority|provides|stonith-timeout|action)$/;
const IS_OFF = 2;

/** What an agent says of itself, as far as it matters here. */
interface About {
  /** Which parameter takes the plug. */
  readonly argument: "port" | "plug" | undefined;
  /** It switches no power, and cuts nodes off from their storage instead. */
  readonly cutsOff: boolean;
}

/** What an agent must be able to do that cuts nodes off: without "status" nobody could read that it has, without "on" no node would come back. */
const CUTTING_ACTIONS = ["off", "on", "status"];

/** Runs the fence agents in these folders. */
export class FenceAgents {
  readonly #folders: readonly string[];
  readonly #nodeName: string;
  /** Devices, by id, that have let this node in to its storage. */
  readonly #letIn = new Set<string>();
  /** By path and time of the last change. */
  readonly #about = new Map<string, About>();

  /** `nodeName`: of this node. */
  constructor(folders: readonly string[], nodeName: string) {
    this.#folders = folders;
    this.#nodeName = nodeName;
  }

  /** Whether the agent switches no power and cuts nodes off from their storage. Rejects if it cannot be asked. */
  async cutsOff(type: string, around: RunSurroundings): Promise<boolean> {
    const path = await this.#find({ id: type, type });
    return (await this.#learn(type, path, around)).cutsOff;
  }

  plan(call: DeviceCall, childEnvironment: RunSurroundings["childEnvironment"]): CallPlan<DeviceOutcome> {
    return devicePlan(call, ({ signal }) => this.#perform(call, { signal, childEnvironment }));
  }

  async #perform(call: DeviceCall, around: RunSurroundings): Promise<DeviceOutcome> {
    const { device: configured, verb, target } = call;
    // No agent knows which machine it switches.
    if (verb === "identity") return { outcome: "identity" };
    const { given, secrets } = resolveSecrets(configured.parameters, configured.id);
    const device = { ...configured, parameters: given };
    const path = await this.#find(device);
    const about = await this.#learn(device.type, path, around);
    if (about.cutsOff && verb !== "check") mustBeKnownToCut(device);
    // Such an agent has nothing to check before. The device is started anew when it has let this node in.
    if (about.cutsOff && verb === "check" && !this.#letIn.has(device.id)) return { outcome: "done" };
    const action = actionOf(call);
    const ask = (plug: string | undefined): Promise<RunResult> => {
      const options = { ...optionsOf(device.parameters, plug, about), action };
      return runCommand(path, [], { input: linesOf(device.id, options), allowFailure: true }, around);
    };
    const result = await ask(target);
    const failed = (): DeviceOutcome => ({ outcome: "error", reason: complaint(device, action, result, secrets) });
    if (verb === "setPower" && call.want === "on" && result.code === 0) this.#letIn.add(device.id);
    if (verb !== "power")
      return result.code === 0 || (verb === "check" && isOff(result)) ? { outcome: "done" } : failed();
    if (result.code === 0) return { outcome: "power", power: "on" };
    if (!isOff(result)) return failed();
    if (!about.cutsOff) return { outcome: "power", power: "off" };
    const own = this.#ownPlug(device);
    if (own === target || (own !== undefined && (await ask(own)).code === 0)) return { outcome: "power", power: "off" };
    const reason = `${device.id} says that ${target} is cut off from its storage, but not that ${this.#nodeName}, which asks, is let in. So this proves nothing: perhaps the storage has forgotten who may use it.`;
    return { outcome: "error", reason };
  }

  /** What the device calls this node; undefined if it is not there for this node. */
  #ownPlug({ parameters: settings }: DeviceCall["device"]): string | undefined {
    return canFence({ settings }, this.#nodeName) ? targetName({ settings }, this.#nodeName) : undefined;
  }

  async #find({ id, type }: Pick<DeviceCall["device"], "id" | "type">): Promise<string> {
    const path = this.#folders.map((folder) => join(folder, type)).find((one) => existsSync(one));
    const text = `Fence agents come from ${this.#folders.join(", ") || "nowhere"} ("fenceFolders" in this node's configuration).`;
    if (path === undefined) {
      const reason = `${id}: the fence agent ${type} is not installed on this node. Install the package that has it. ${text}`;
      throw new AgentError("not-installed", reason);
    }
    await allowedProgram({ subject: id, path, settings: {} }, { folders: this.#folders, text });
    // Not the path behind a link: an agent can have several names, and each of them its own defaults.
    return path;
  }

  async #learn(type: string, path: string, around: RunSurroundings): Promise<About> {
    const key = `${path} ${statSync(path).mtimeMs}`;
    let about = this.#about.get(key);
    if (about === undefined) {
      const { stdout } = await runCommand(path, [], { input: "action=metadata\n" }, around);
      const has = (element: string, name: string) => new RegExp(`<${element}\\s[^>]*\\bname="${name}"`).test(stdout);
      const cutsOff = !has("action", "reboot");
      const missing = cutsOff ? CUTTING_ACTIONS.filter((name) => !has("action", name)) : [];
      if (missing.length > 0) {
        const reason = `The fence agent ${type} does not switch power, and has no action ${missing.join(" or ")}, so it cannot be used here. Choose another one.`;
        throw new AgentError("unimplemented", reason);
      }
      about = { argument: (["port", "plug"] as const).find((name) => has("parameter", name)), cutsOff };
      this.#about.set(key, about);
    }
    return about;
  }
}

/** The fencer must know it: it treats who was only cut off in another way than who has no power. */
function mustBeKnownToCut({ id, type, parameters }: DeviceCall["device"]): void {
  if (parameters[PROVIDES] === UNFENCING) return;
  const reason = `${id}: ${type} switches no power. It cuts nodes off from their storage, and the configuration must say so: systole resource update ${id} --meta ${PROVIDES}=${UNFENCING}`;
  throw new AgentError("not-configured", reason);
}

/** What becomes of `pcmk_off_action` and the like, the fencer has decided. */
function actionOf({ device, verb, want = "off" }: DeviceCall): string {
  if (verb === "setPower") return want;
  const usual = verb === "power" ? "status" : "monitor";
  return device.parameters[`pcmk_${usual}_action`] ?? usual;
}

/**
 * An interpreter that cannot read its script ends with 2 as well, and the services of a running node would start elsewhere. So the word is
 * wanted, too.
 */
function isOff({ code, stdout }: RunResult): boolean {
  return code === IS_OFF && /\boff\b/i.test(stdout);
}

/** The plug goes where `pcmk_host_argument` says, or where the agent takes it, unless it is configured there. */
function optionsOf(
  parameters: Readonly<Record<string, string>>,
  target: string | undefined,
  { argument }: About,
): Record<string, string> {
  const options = Object.fromEntries(Object.entries(parameters).filter(([name]) => !NOT_TOLD.test(name)));
  if (target === undefined) return options;
  const wanted = parameters["pcmk_host_argument"] ?? argument ?? "none";
  const isFixed = ![undefined, "dynamic"].includes(options[wanted]);
  return { ...options, nodename: target, ...(wanted === "none" || isFixed ? {} : { [wanted]: target }) };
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

function complaint(
  { type, parameters }: DeviceCall["device"],
  action: string,
  { code, stderr, stdout }: RunResult,
  referred: readonly string[],
): string {
  const secrets = Object.entries(parameters).flatMap(([name, value]) =>
    soundsSecret(name) && value !== "" ? [value] : [],
  );
  const said = oneLine(redact(stderr.trim() || stdout.trim(), [...secrets, ...referred]), 300);
  return `${type} failed at "${action}" with exit code ${code}${said === "" ? " and said nothing" : `: ${said}`}`;
}
