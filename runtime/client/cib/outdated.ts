// Brings a document that an operator has edited up to date with what agents have written since it was read.

import type { Element } from "../../kernel/cib/element.ts";
import { isSameConfiguration } from "../../kernel/cib/precondition.ts";
import { rebase, withConfiguration } from "../../kernel/cib/rebase.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import { keepAgentValues } from "../../model/records/agent-values.ts";
import { differsOnlyInRecords, type KeptState } from "../../model/records/safety-state.ts";
import type { Connection } from "../connection.ts";
import { readUndisturbedBase } from "./history.ts";

/**
 * Undefined if another operator has changed the configuration since, or an agent a setting that the document changes
 * too. `kept` names the values of agents that differ in the document, where the history cannot tell whether the
 * operator has edited them.
 */
export async function withLaterAgentWrites(
  connection: Connection,
  document: Element,
  running: Element,
): Promise<KeptState | undefined> {
  const found = await readUndisturbedBase(connection, versionOf(document), running);
  if (found === undefined) return undefined;
  const isExact = isSameConfiguration(versionOf(document), versionOf(found));
  if (isExact && differsOnlyInRecords(found, running)) return { cib: document, kept: [] };

  const { cib: wanted, kept } = keepAgentValues(document, running, isExact ? found : document);
  const base = keepAgentValues(found, running, found).cib;
  const rebased = rebase({ base, wanted, head: running }, []);
  if ("conflict" in rebased) return undefined;
  return { cib: withConfiguration(document, rebased.configuration), kept: isExact ? [] : kept };
}
