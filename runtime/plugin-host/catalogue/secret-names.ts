// Finds the parameters that agents declare as secret. If an agent is unavailable, all its parameters count as secret.

import type { Element } from "../../kernel/cib/element.ts";
import { redactPasswordsInValue } from "../../model/embedded-passwords.ts";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import { BLOT, isShared, parameterNames } from "../../model/secrets.ts";
import { isSecretName } from "../../model/values/secret-name.ts";
import { pacer } from "../../os/concurrency.ts";
import type { ArbiterSetting } from "../types.ts";
import type { Manifest } from "./manifest.ts";
import { describeParameters } from "./parameters.ts";
import type { AgentLookup, Lookup } from "./use-check.ts";

export interface AgentSources {
  readonly lookup: Lookup;
  readonly installed: AgentLookup;
}

/** The elements that name an agent or a plugin. */
const WITH_AGENT: ReadonlySet<string> = new Set(["primitive", "template", "alert"]);

/** Names of all secret parameters that the agents, devices and alerts of this configuration have. */
export async function secretNames(configuration: Element, sources: AgentSources): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  const lookups = new Map<string, Promise<readonly string[] | undefined>>();
  const pace = pacer(Number.POSITIVE_INFINITY);
  let hidesAll = false;

  const visit = async (each: Element): Promise<void> => {
    await pace();
    if (!WITH_AGENT.has(each.name)) {
      for (const child of each.children)
        if (child.children.length > 0 || WITH_AGENT.has(child.name)) await visit(child);
      return;
    }

    const agent = JSON.stringify([each.attributes["class"], each.attributes["provider"], each.attributes["type"]]);
    const key = each.name === "alert" ? `alert ${each.attributes["path"]}` : agent;
    if (!lookups.has(key)) lookups.set(key, secretsOf(each, sources));
    const declared = await lookups.get(key);
    hidesAll ||= declared === undefined && isShared(each);
    for (const name of declared ?? parameterNames(each)) names.add(name);
  };

  await visit(configuration);
  // An unavailable agent may take its parameters from a shared set, so no name in the configuration is safe to show.
  if (hidesAll) for (const name of parameterNames(configuration)) names.add(name);
  return names;
}

/** The secret parameters of the agent of a resource or alert. Undefined if its plugin is unavailable. */
async function secretsOf(user: Element, sources: AgentSources): Promise<readonly string[] | undefined> {
  for (const kind of SANDBOXED_KINDS) {
    const name = KINDS[kind].usedBy(user);
    if (name !== undefined) return secretsIn(await sources.lookup({ kind, name }));
  }
  const { class: agentClass, provider, type } = user.attributes;
  if (agentClass !== "ocf" || provider === undefined || type === undefined) return [];
  const metadata = await sources.installed({ provider, type });
  // Few OCF agents declare secrets, so missing metadata loses little.
  return typeof metadata === "string" ? [] : metadata.parameters.flatMap(({ name, secret }) => (secret ? [name] : []));
}

function secretsIn(manifest: Manifest | string): readonly string[] | undefined {
  if (typeof manifest === "string") return undefined;
  return describeParameters(manifest.parameters).flatMap(({ name, type }) => (type === "secret" ? [name] : []));
}

/** The node's arbiter setting, redacted. */
export async function redactArbiter(setting: ArbiterSetting, { lookup }: AgentSources): Promise<ArbiterSetting> {
  const { plugin, parameters } = setting;
  const secrets = secretsIn(await lookup({ kind: "arbiter", name: plugin })) ?? Object.keys(parameters);
  const shown = Object.entries(parameters).map(([name, value]) => [
    name,
    secrets.includes(name) || isSecretName(name) ? BLOT : redactPasswordsInValue(value),
  ]);
  return { plugin, parameters: Object.fromEntries(shown) };
}
