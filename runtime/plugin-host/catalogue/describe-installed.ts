// Describes installed OCF and fence agents in the same format as plugins.

import type { AgentParameter } from "../../formats/agent-metadata.ts";
import { given } from "../../kernel/objects.ts";
import { REMOTE_AGENT } from "../../model/agent-names.ts";
import { PLUG_PARAMETERS } from "../../model/fence-agents.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import type { ParameterDescription, PluginDescription } from "../../model/plugins/schema.ts";
import { fenceAgentRefusal } from "../classes/installed-fence-agents.ts";
import type { OcfAgents } from "../classes/installed-ocf-agents.ts";
import type { FenceAgentLookup } from "./fence-agent-check.ts";

/** Actions that only tools use. */
const FOR_TOOLS = new Set(["meta-data", "validate-all", "usage", "help", "methods", "status"]);

/** Describes `ocf:PROVIDER:TYPE`. Empty for any other name. An agent that cannot run is described with its problem. */
export async function describeInstalled(reference: string, agents: OcfAgents): Promise<PluginDescription[]> {
  const [, provider = "", type = ""] = /^ocf:([^:]+):([^:]+)$/.exec(reference) ?? [];
  if (type === "" || provider === "systole") return [];

  const metadata = await agents.lookup({ provider, type });
  const common = {
    kind: "resource-agent",
    name: type,
    reference,
    origin: "installed",
    trust: "not sandboxed",
    permissions: {},
  } as const;
  if (typeof metadata === "string") {
    const problem = { code: "not-installed", text: metadata };
    return [{ ...common, file: "", summary: "", verbs: [], parameters: [], timeouts: {}, problem }];
  }

  const file = reference === REMOTE_AGENT ? "" : (await agents.find(reference, { provider, type })).path;
  const verbs = [...new Set(metadata.actions.map(({ name }) => name))].filter((name) => !FOR_TOOLS.has(name));
  return [
    {
      ...common,
      file,
      summary: metadata.summary,
      verbs,
      parameters: metadata.parameters.map(describeParameter),
      timeouts: Object.fromEntries(
        metadata.actions.flatMap(({ name, timeout }) => (timeout && verbs.includes(name) ? [[name, timeout]] : [])),
      ),
    },
  ];
}

/** Actions of fence agents that say nothing about the device. */
const FOR_FENCE_TOOLS = new Set(["metadata", "manpage", "validate-all"]);

/** Describes `fence_NAME` or `stonith:fence_NAME`. Empty for any other name. */
export async function describeFenceAgent(name: string, lookup: FenceAgentLookup): Promise<PluginDescription[]> {
  const type = name.replace(/^stonith:/, "");
  if (!isFenceAgent(type)) return [];

  const agent = await lookup(type);
  const common = {
    kind: "fence-device",
    name: type,
    reference: `stonith:${type}`,
    origin: "installed",
    trust: "not sandboxed",
    permissions: {},
    timeouts: {},
  } as const;
  if (typeof agent === "string") {
    const problem = { code: "not-installed", text: agent };
    return [{ ...common, file: "", summary: "", verbs: [], parameters: [], problem }];
  }

  const { summary, actions, parameters } = agent.metadata;
  const obsolete = new Set(parameters.map(({ obsoletes }) => obsoletes));
  const shown = parameters.filter(({ name }) => name !== "action" && !obsolete.has(name));
  const described = { ...common, file: agent.path, summary, parameters: shown.map(describeFenceParameter) };
  const refusal = fenceAgentRefusal(agent);
  if (refusal !== undefined) return [{ ...described, verbs: [], problem: { code: "unimplemented", text: refusal } }];
  return [{ ...described, verbs: actions.map(({ name }) => name).filter((name) => !FOR_FENCE_TOOLS.has(name)) }];
}

function describeFenceParameter(parameter: AgentParameter): ParameterDescription {
  if (!PLUG_PARAMETERS.includes(parameter.name)) return describeParameter({ ...parameter, unique: false });
  const summary = `${parameter.summary}. Set by the cluster from pcmk_host_map, unless it is given`;
  return describeParameter({ ...parameter, summary, required: false, unique: false });
}

function describeParameter(parameter: AgentParameter): ParameterDescription {
  const { name, summary, type, required, unique, reloadable, secret, obsoletes } = parameter;
  const notes = [
    unique ? "unique" : "",
    reloadable ? "changes without a restart" : "",
    obsoletes === undefined ? "" : `also: ${obsoletes}`,
  ].filter((note) => note !== "");
  return {
    name,
    description: summary + (notes.length === 0 ? "" : ` (${notes.join(", ")})`),
    type: secret ? "secret" : type,
    required,
    ...given({ default: parameter.default }),
  };
}
