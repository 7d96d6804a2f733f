// Types for the emulation of Pacemaker's command-line tools, as OCF agents use them. Each tool is a pure function; the caller carries out the effect that it
// returns.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";

export interface ToolInvocation {
  /** `crm_attribute` */
  readonly name: string;
  readonly words: readonly string[];
  /** The resource for which the agent was called. */
  readonly resource: string | undefined;
}

export interface ToolFacts {
  readonly cib: Element;
  readonly self: string;
  /** All configured nodes, by id. */
  readonly nodes: readonly { readonly id: number; readonly name: string; readonly member: boolean }[];
  readonly quorate: boolean;
  readonly epochMs: number;
  /** For date rules; UTC without it. */
  readonly zoneMinutes?: ZoneOffset;
  /** A local attribute write that the CIB does not show yet (null: deleted); undefined if there is none. */
  readonly pending: (attribute: string) => string | null | undefined;
}

/** A side effect that must complete before the tool succeeds. */
export type ToolEffect =
  | {
      readonly kind: "attribute";
      readonly node: string;
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs: number;
    }
  | { readonly kind: "change"; readonly edits: readonly CibEdit[]; readonly why: string };

export interface ToolResult {
  readonly code: number;
  readonly out?: string;
  readonly err?: string;
  readonly effect?: ToolEffect;
}

export type Tool = (invocation: ToolInvocation, facts: ToolFacts) => ToolResult;

export const EXIT = { ok: 0, error: 1, usage: 64, notFound: 105 } as const;

export function printLine(line: string): ToolResult {
  return { code: EXIT.ok, out: `${line}\n` };
}

export function fail(code: number, text: string): ToolResult {
  return { code, err: `${text}\n` };
}

/** Agents recognise "not found" by this exit code and by Pacemaker's text. */
export function missing(tool: string, what: string): ToolResult {
  return fail(EXIT.notFound, `${tool}: Error performing operation: No such device or address (${what})`);
}
