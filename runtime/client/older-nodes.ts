// Refuses an operation for which a node's release is too old.

import { nodeName, plural } from "../model/values/wording.ts";
import { SystoleError } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { queryReport } from "./session.ts";

/** The names of the members with a lower feature level. */
export async function membersBelow(connection: Connection, level: number): Promise<string[]> {
  const { node, nodes, standing } = await queryReport(connection);
  const old = (standing?.view.members ?? [node]).filter(({ featureLevel }) => featureLevel < level);
  return old.map(({ id }) => nodeName(nodes, id));
}

/** @throws SystoleError `node-too-old` if there are such nodes. `what` follows "cannot". */
export function refuseOlderNodes(names: readonly string[], what: string, remedy: string): void {
  if (names.length === 0) return;
  const subject = `${names.join(", ")} ${plural(names.length, "runs", "run")}`;
  const text = `${subject} an older release of Systole, which cannot ${what}. Nothing was changed. ${remedy}`;
  throw new SystoleError("node-too-old", text);
}
