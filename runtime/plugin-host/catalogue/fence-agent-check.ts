// Checks the devices of a configuration that are `fence_*` agents: whether the agent can prove a fence, its parameters,
// and its plug, which is the device's name for the node to fence.

import type { AgentParameter } from "../../formats/agent-metadata.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { agentRefusal, PLUG_PARAMETERS, plugArgument } from "../../model/fence-agents.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { foundNamed } from "../../model/validate/structure.ts";
import { readHostMap } from "../../model/values/host-map.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { formatSharedPlug } from "../../services/fence-coverage.ts";
import { canFence, type FenceDevice, readDevices, readLevels } from "../../services/fencer/devices.ts";
import { type FenceAgent, fenceAgentRefusal } from "../classes/installed-fence-agents.ts";
import { agentParameterProblem } from "./agent-schema.ts";
import { type CheckState, checkParameters, type DeclaredParameters, ownersOf } from "./parameter-check.ts";

/** Resolves to the installed fence agent, or to the reason why it is unavailable. */
export type FenceAgentLookup = (type: string) => Promise<FenceAgent | string>;

/** Parameters that the cluster reads or fills in. */
const CLUSTER_PARAMETERS = /^(pcmk_.*|priority|provides|stonith-timeout|action|nodename)$/;

/**
 * Checks each device that uses a fence agent. An agent that is not installed here is no problem: the nodes may have it.
 */
export async function checkFenceAgents(cib: Element, lookup: FenceAgentLookup, checking: CheckState): Promise<void> {
  const { survey, problems, pace } = checking;
  const agents = new Map<string, FenceAgent | string>();
  let devices: ReadonlyMap<string, FenceDevice> | undefined;
  const nodes = foundNamed(survey, "node").flatMap(({ element }) => element.attributes["uname"] ?? []);
  const served = new ServedNodes(cib, nodes, pace);

  for (const found of foundNamed(survey, "primitive")) {
    await pace();
    const template = survey.byId.get(found.element.attributes["template"] ?? "")?.element;
    const { class: agentClass, type = "" } = { ...template?.attributes, ...found.element.attributes };
    if (agentClass !== "stonith" || !isFenceAgent(type)) continue;

    devices ??= new Map(readDevices(cib).map((device) => [device.id, device]));
    const device = devices.get(found.element.attributes["id"] ?? "");
    // fence_watchdog is never called while it stands for the watchdogs.
    if (device?.type === WATCHDOG) continue;

    const lookupResult = agents.get(type) ?? (await lookup(type));
    agents.set(type, lookupResult);
    const agent = typeof lookupResult === "string" ? undefined : lookupResult;
    const settings = device?.settings ?? {};
    const refusal = agent === undefined ? agentRefusal(type) : fenceAgentRefusal(agent, settings["pcmk_status_action"]);
    if (refusal !== undefined) {
      problems.add("error", "fence-agent-refused", found.place, refusal);
      continue;
    }

    const declared = agent?.metadata.parameters.map(({ name }) => name) ?? PLUG_PARAMETERS;
    const argument = plugArgument(settings, declared);
    // A plug that the configuration fixes is used for every target, so such a device must not serve several nodes.
    const several = device !== undefined && argument?.isFixed === true ? await served.several(device) : undefined;
    if (argument !== undefined && several !== undefined)
      problems.add("warning", "shared-plug", found.place, formatSharedPlug(argument.name, several));

    if (agent === undefined || declared.length === 0) continue;
    await checkParameters(found, ownersOf(found, template, survey), usedAgent(agent, argument?.aliases), checking);
  }
}

/** Finds the nodes that a device would be used for. */
class ServedNodes {
  readonly #cib: Element;
  readonly #nodes: readonly string[];
  readonly #pace: CheckState["pace"];
  /** By node: the devices of its levels; empty without a topology. */
  readonly #inLevels = new Map<string, readonly string[]>();

  constructor(cib: Element, nodes: readonly string[], pace: CheckState["pace"]) {
    this.#cib = cib;
    this.#nodes = nodes;
    this.#pace = pace;
  }

  /**
   * Names two served nodes. Undefined if there is at most one. If the file lists no nodes, the device's host lists are
   * used.
   */
  async several(device: FenceDevice): Promise<string | undefined> {
    const { pcmk_host_list: list = "", pcmk_host_map: map = "" } = device.settings;
    const listed = [...list.split(/[\s,;]+/), ...readHostMap(map).plugs.keys()].filter((name) => name !== "");
    const candidates = new Set([...this.#nodes, ...listed].map((name) => name.toLowerCase()));
    if (candidates.size === 0) return "every node";
    const found: string[] = [];
    for (const node of candidates) {
      await this.#pace();
      if (this.#serves(device, node) && found.push(node) === 2) return found.join(" and ");
    }
    return undefined;
  }

  #serves(device: FenceDevice, node: string): boolean {
    const inLevels = this.#inLevels.get(node) ?? readLevels(this.#cib, node).flatMap(({ devices }) => devices);
    this.#inLevels.set(node, inLevels);
    return canFence(device, node) && (inLevels.length === 0 || inLevels.includes(device.id));
  }
}

/**
 * The parameters of a fence agent, for the check. As with OCF agents, all problems are warnings, because an agent
 * ignores what it does not know. `plug` has the names that the cluster fills in.
 */
function usedAgent({ type, metadata: { parameters } }: FenceAgent, plug: readonly string[] = []): DeclaredParameters {
  // The library of fence-agents takes - and _ for the same.
  const plain = (name: string): string => name.replaceAll("-", "_");
  const names = new Map(parameters.map(({ name }) => [plain(name), name]));
  for (const { name, obsoletes } of parameters) if (obsoletes !== undefined) names.set(plain(obsoletes), name);
  const canonical = (name: string): string => names.get(plain(name)) ?? name;
  const current = parameters.filter(({ name }) => canonical(name) === name);
  const isOther = (name: string): boolean => CLUSTER_PARAMETERS.test(name) || plug.includes(name);
  const isNeeded = ({ name, required, default: preset }: AgentParameter): boolean =>
    required && !preset && !isOther(name) && !PLUG_PARAMETERS.includes(name);
  return {
    reference: type,
    severity: "warning",
    names: current.map(({ name }) => name),
    canonical,
    isOther,
    complaint: (name, value) => {
      const parameter = current.find((one) => one.name === name);
      return parameter && valueProblem(parameter, value);
    },
    missing: (given) => current.filter((one) => isNeeded(one) && !given.has(one.name)).map(({ name }) => name),
  };
}

function valueProblem(parameter: AgentParameter, value: string): string | undefined {
  const { type } = parameter;
  // Agents compare choices without regard to case.
  if (type.includes("|") && type.toLowerCase().split("|").includes(value.toLowerCase())) return undefined;
  return agentParameterProblem(type === "second" ? { ...parameter, type: "integer" } : parameter, value);
}
