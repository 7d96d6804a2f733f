// Loads the bundled resource agent plugin of an exported OCF agent into this process.

import { AgentError } from "../../../sdk/mod.ts";
import { isRecord } from "../../kernel/objects.ts";
import type { AgentSource } from "../../plugin-host/agent-operations.ts";
import { inProcessContextOf } from "../../plugin-host/in-process.ts";
import { API_VERSIONS, checkManifest, summarize } from "../../plugin-host/manifests.ts";

export type LoadedAgent = Awaited<ReturnType<AgentSource["load"]>>;

/**
 * `shown` names the agent in errors; `bundle` is an ES module in base64. Throws PluginError if it is not a resource
 * agent.
 */
export async function loadAgent(shown: string, bundle: string): Promise<LoadedAgent> {
  const module: unknown = await import(`data:text/javascript;base64,${bundle}`);
  const plugin = isRecord(module) ? module["default"] : undefined;
  const manifest = checkManifest(summarize(plugin, ["resource-agent"], API_VERSIONS), shown);
  const spec = isRecord(plugin) ? plugin["spec"] : undefined;
  return {
    manifest,
    pluginProcess: {
      async call(member, args, contextAt, caller) {
        const path = member.split(".");
        const owner = path.slice(0, -1).reduce<unknown>((at, name) => (isRecord(at) ? at[name] : undefined), spec);
        const method = isRecord(owner) ? owner[path.at(-1) ?? ""] : undefined;
        if (typeof method !== "function") throw new AgentError("unimplemented", `${shown} has no ${member}.`);
        const all = [...args];
        all.splice(contextAt, 0, inProcessContextOf(caller));
        const result: unknown = await Reflect.apply(method, owner, all);
        return result;
      },
    },
  };
}
