// Finds the values in a node's configuration file that may be credentials: the parameters of the arbiter and the
// transport, and the environment of agents. Their names are arbitrary, so no name is taken as harmless.

import { isSecretReference } from "../../model/secrets.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";

function sectionsOf({ quorum, transport, agentEnvironment }: ConfigFile): [string, Record<string, unknown>][] {
  return [
    ["quorum.arbiter.parameters", quorum?.arbiter?.parameters ?? {}],
    ["transport.parameters", transport?.parameters ?? {}],
    ["agentEnvironment", agentEnvironment ?? {}],
  ];
}

/** What the file passes to plugins and agents, by the full key. */
export function passedValues(file: ConfigFile): ReadonlyMap<string, unknown> {
  return new Map(
    sectionsOf(file).flatMap(([key, values]) =>
      Object.entries(values).map(([name, value]) => [`${key}.${name}`, value]),
    ),
  );
}

/**
 * A copy of the file without the possible credentials, and the full keys of what was removed (`withheld`). Numbers,
 * flags and references to secrets stay.
 */
export function withoutCredentials(original: ConfigFile): { file: ConfigFile; withheld: string[] } {
  const file = structuredClone(original);
  const withheld: string[] = [];
  for (const [key, values] of sectionsOf(file)) {
    for (const [name, value] of Object.entries(values)) {
      if (typeof value === "string" ? isSecretReference(value) : typeof value !== "object") continue;

      delete values[name];
      withheld.push(`${key}.${name}`);
    }
  }
  return { file, withheld };
}
