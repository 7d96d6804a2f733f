// Pacemaker's command-line tools as OCF agents use them: what is asked, what the node knows, and what comes of it. Each tool is a plain function;
// whoever has asked it does what it wishes (runtime/api/tool-answers.ts).

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";

/** A command line. */
export interface ToolQuestion {
  /** `crm_attribute` */
  readonly name: string;
  readonly words: readonly string[];
  /** The resource for which the agent was called. */
  readonly resource: string | undefined;
}

/** What the node that is asked knows. */
export interface ToolFacts {
  readonly cib: Element;
  readonly self: string;
  /** All configured nodes, by id. */
  readonly nodes: readonly { readonly id: number; readonly name: string; readonly member: boolean }[];
  readonly quorate: boolean;
  readonly epochMs: number;
  /** For date rules; UTC without it. */
  readonly zoneMinutes?: ZoneOffset;
  /** What this node has set of itself and the CIB does not show yet (null: removed); undefined when there is no such thing. */
  readonly pending: (attribute: string) => string | null | undefined;
}

/** What has to be done before the tool has succeeded. */
export type ToolWish =
  | {
      readonly wish: "attribute";
      readonly node: string;
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs: number;
    }
  | { readonly wish: "change"; readonly edits: readonly CibEdit[]; readonly why: string };

/** What the tool prints, its exit code, and what it wants done. */
export interface ToolAnswer {
  readonly code: number;
  readonly out?: string;
  readonly err?: string;
  readonly wish?: ToolWish;
}

export type Tool = (question: ToolQuestion, facts: ToolFacts) => ToolAnswer;

/** Exit codes of Pacemaker's tools. */
export const EXIT = { ok: 0, error: 1, usage: 64, notFound: 105 } as const;

/** Prints a line. */
export function say(line: string): ToolAnswer {
  return { code: EXIT.ok, out: `${line}\n` };
}

/** Fails with a sentence. */
export function fail(code: number, text: string): ToolAnswer {
  return { code, err: `${text}\n` };
}

/** There is no such thing: agents know it by the code, and by Pacemaker's words. */
export function missing(tool: string, what: string): ToolAnswer {
  return fail(EXIT.notFound, `${tool}: Error performing operation: No such device or address (${what})`);
}
