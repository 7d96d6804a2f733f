// The writes that were refused to a resource's agent on a remote node, as a transient attribute of that node. The
// member that holds the node's connection maintains it, and the remote daemon cannot change it.

import type { Element } from "../../kernel/cib/element.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { grantCommand } from "../cib/remote-grants.ts";
import { oneLine } from "../one-line.ts";
import { tryParseJson } from "../values/text.ts";

export const REFUSED_PREFIX = "systole-refused-";

export interface RefusedWrite {
  /** Identifies the write, and follows "write": "the attribute db-status of r2". */
  readonly subject: string;
  /** Absent if no grant can allow it. */
  readonly grant?: string;
}

export interface RefusedWrites {
  readonly writes: readonly RefusedWrite[];
  /** The transition key of a start or promotion that must fail because of them. */
  readonly failing?: string;
}

/** An operator can set any attribute, so malformed members are dropped. */
export function readRefusedWrites(text: string | undefined): RefusedWrites {
  const parsed = text === undefined ? undefined : tryParseJson(text);
  if (!isRecord(parsed) || !Array.isArray(parsed["writes"])) return { writes: [] };

  const textOf = (value: unknown) => (typeof value === "string" ? oneLine(value) : undefined);
  const writes = parsed["writes"]
    .filter(isRecord)
    .map(({ subject, grant }) => ({ subject: textOf(subject) ?? "", ...given({ grant: textOf(grant) }) }));
  return { writes, ...given({ failing: textOf(parsed["failing"]) }) };
}

/** What was refused, and what to do now. */
export function refusalText(cib: Element, id: string, writes: readonly RefusedWrite[]): string {
  const forbidden = writes.find(({ grant }) => grant === undefined);
  const cause = `Its agent was not allowed to write ${(forbidden ?? writes[0])?.subject} from a remote node.`;
  if (forbidden !== undefined) return `${cause} No grant can allow that: see docs/topics/remote-grants.md.`;

  const wanted = writes.flatMap(({ grant }) => grant ?? []);
  const command = grantCommand(cib, id, wanted);
  return command === undefined
    ? `${cause} It has the grant now, but has not repeated the write: see docs/topics/remote-grants.md.`
    : `${cause} To grant it: ${command}`;
}
