// `stonith_admin --validate`: checks the parameters of a fence device that is not configured yet. Switches nothing.

import { verifyCib } from "../../client/cib/verify.ts";
import { escapeXml } from "../../formats/xml.ts";
import { element } from "../../kernel/cib/element.ts";
import { plugArgument } from "../../model/fence-agents.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { errorText } from "../../os/errors.ts";
import { FENCE_DIRECTORIES } from "../../os/paths.ts";
import { runTool } from "../../os/programs/run.ts";
import { InstalledFenceAgents } from "../../plugin-host/describing.ts";
import { isBlocking } from "../../protocol/control/change-check.ts";
import { withStoredDeviceType } from "../agents/device-names.ts";
import { optionalSession } from "../agents/plugins.ts";
import type { Exit } from "../exit-codes.ts";
import type { Output } from "./queries.ts";

/** Pacemaker's result for an invalid device. */
const GENERIC_ERROR = -201;
const ID = "device";
/**
 * The parameters that are not passed to the agent: the cluster's settings, and those that choose an action. The action
 * validate-all is sent last, so no parameter can make the agent fence.
 */
const NOT_FOR_AGENTS = /^(pcmk_.*|priority|provides|stonith-timeout|action|option)$/;

export interface Device {
  readonly agent: string;
  readonly id: string | undefined;
  readonly parameters: Readonly<Record<string, string>>;
}

/** What the cluster would refuse the device for. */
async function clusterProblems({ agent, parameters }: Device, output: Output): Promise<string[]> {
  const pairs = Object.entries(parameters).map(([name, value], at) => element("nvpair", { id: `p${at}`, name, value }));
  const set = element("instance_attributes", { id: "parameters" }, pairs);
  const device = withStoredDeviceType(element("primitive", { id: ID, class: "stonith", type: agent }, [set]));
  const sections = ["crm_config", "nodes", "resources", "constraints"];
  const children = sections.map((name) => element(name, {}, name === "resources" ? [device] : []));
  const configuration = element("configuration", {}, children);
  const session = await optionalSession(output);
  const problems = await (session === undefined
    ? verifyCib(element("cib", { "validate-with": "none" }, [configuration]))
    : session.call("cib-check", { configuration }).then((result) => result.problems));
  const scope = { isTargeted: true, existingIds: new Set() };
  return problems
    .filter((problem) => problem.path.includes(`'${ID}'`) && isBlocking(problem, scope))
    .map(({ text }) => text);
}

/** The verdict of the agent's own action validate-all, where it has one. */
async function agentProblems({ agent: type, parameters }: Device, timeoutMs: number): Promise<string[]> {
  const agent = await new InstalledFenceAgents(FENCE_DIRECTORIES).lookup(type);
  if (typeof agent === "string") return [agent];
  if (!agent.metadata.actions.some(({ name }) => name === "validate-all")) return [];
  const declared = agent.metadata.parameters.map(({ name }) => name);
  const plug = plugArgument(parameters, declared);
  // The cluster passes the target's plug at each fence. Supply a dummy, unless the device has a fixed plug.
  const all = { ...parameters, ...(plug?.isFixed === false ? { [plug.name]: "node1" } : {}) };
  const lines = Object.entries(all).flatMap((pair) => (NOT_FOR_AGENTS.test(pair[0]) ? [] : [pair.join("=")]));
  const options = { input: `${[...lines, "action=validate-all"].join("\n")}\n`, allowFailure: true };
  return runTool([agent.path], { ...options, timeoutMs }).then(
    ({ code, stderr }) => (code === 0 ? [] : [stderr.trim() || `${type} has exited with ${code}.`]),
    (error: unknown) => [errorText(error)],
  );
}

export async function validateDevice(device: Device, timeoutMs: number, output: Output): Promise<Exit> {
  const { agent, id } = device;
  const problems = await clusterProblems(device, output);
  if (problems.length === 0 && isFenceAgent(agent)) problems.push(...(await agentProblems(device, timeoutMs)));
  const isValid = problems.length === 0;
  if (output.isXml) {
    const name = id === undefined ? "" : ` device="${escapeXml(id)}"`;
    const reasons = isValid ? "" : `<output source="stderr">${escapeXml(problems.join("\n"))}</output>`;
    const command = `<command code="${isValid ? 0 : GENERIC_ERROR}">${reasons}</command>`;
    output.print(`<validate agent="${escapeXml(agent)}" valid="${isValid}"${name}>\n  ${command}\n</validate>\n`);
  } else {
    output.print(`Validation of ${agent}${id === undefined ? "" : ` on ${id}`} ${isValid ? "succeeded" : "failed"}\n`);
    for (const problem of problems) output.printError(`${problem}\n`);
  }
  return isValid ? "ok" : "error";
}
