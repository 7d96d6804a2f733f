// Builds one self-contained declaration file for `systole/config`, with the agents of this cluster, so that an editor
// needs no package.

import { existsSync, readFileSync } from "node:fs";
import { shortName } from "../../model/agent-names.ts";
import { refused } from "../../os/errors.ts";
import { releaseFile } from "../../plugin-host/release.ts";
import { findAgent } from "../agents.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";
import { DESCRIBE_TIMEOUT_MS } from "../timeouts.ts";
import { knownText, type NamedAgent } from "./declarations.ts";
import { agentsBelow } from "./known-agents.ts";

/** The declarations of runtime/config/mod.ts, as they are in the package. */
function ownDeclarations(): string {
  const file = releaseFile("dist/types/config/mod.d.ts", "types/config/mod.d.ts");
  if (!existsSync(file)) throw refused("not-found", "This build of Systole has no types. Use a released package.");
  // The generated declarations replace these imports.
  return readFileSync(file, "utf8").replace(/^(import|export) (type )?\{[^}]*\} from .*\n/gm, "");
}

export async function configurationTypes(connection: Connection): Promise<string> {
  const { plugins } = await connection.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const usable = plugins.filter(({ problem, verbs }) => problem === undefined || verbs.length > 0);
  const ofKind = (kind: string): NamedAgent[] => usable.filter((plugin) => plugin.kind === kind);

  const { cib } = await queryCib(connection);
  const names = new Set(agentsBelow(cib).flatMap((attributes) => shortName(attributes) ?? []));
  const installed: NamedAgent[] = [];
  for (const name of [...names].filter((agent) => agent.startsWith("ocf:"))) {
    // `true` is `force`: an agent that is not installed is no error.
    const { parameters } = await findAgent(connection, name, true);
    if (parameters !== undefined) installed.push({ name, summary: "", parameters });
  }

  const known = knownText([...ofKind("resource-agent"), ...installed], ofKind("fence-device"));
  const text = `${ownDeclarations()}\n${known}`.replace(/^(?=.)/gm, "  ").replace(/\bdeclare /g, "");
  const opening = "// What an editor must know of systole/config. Written by: systole config types";
  return `${opening}\n\ndeclare module "systole/config" {\n${text}}\n`;
}
