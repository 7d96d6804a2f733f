// Converts a plugin's export to plain data: its specification and the paths of its functions. Used by the guest, and by
// the host for transports and exported agents.

import { unknownMembers } from "../../../sdk/members.ts";
import { isRecord } from "../../kernel/objects.ts";
import type { Summary } from "../sandbox/wire.ts";

const MAXIMUM_DEPTH = 12;

/** Copies a value without its functions. Throws on cycles and excessive depth. */
function plain(value: unknown, depth = 0): unknown {
  if (depth > MAXIMUM_DEPTH) throw new Error("its definition is nested too deeply");
  if (typeof value === "function" || typeof value === "symbol" || typeof value === "bigint") return undefined;
  if (Array.isArray(value)) return value.map((one) => plain(one, depth + 1) ?? null);
  if (!isRecord(value)) return value;
  const copy: [string, unknown][] = [];
  for (const [key, member] of Object.entries(value)) {
    const data = plain(member, depth + 1);
    if (data !== undefined) copy.push([key, data]);
  }
  return Object.fromEntries(copy);
}

/** How deep functions are searched. The deepest are `actions.NAME.run`. */
const FUNCTION_DEPTH = 3;

/** Paths of the functions of a specification and of the groups in it. */
function functionsOf(group: Readonly<Record<string, unknown>>, depth = FUNCTION_DEPTH): string[] {
  return Object.entries(group).flatMap(([name, member]) => {
    if (typeof member === "function") return [name];
    return depth > 1 && isRecord(member) ? functionsOf(member, depth - 1).map((path) => `${name}.${path}`) : [];
  });
}

/** Summarizes a module's default export. Its specification is read only if the kind and API version are supported. */
export function summarize(exported: unknown, kinds: readonly string[], apis: readonly number[]): Summary {
  if (!isRecord(exported) || !("kind" in exported)) return { branded: false };
  const { kind, api } = exported;
  const head = { branded: true, kind: plain(kind) ?? null, api: plain(api) ?? null };
  if (typeof kind !== "string" || !kinds.includes(kind)) return head;
  if (typeof api !== "number" || !apis.includes(api)) return head;
  const spec: unknown = exported["spec"];
  if (!isRecord(spec)) return { ...head, spec: null, functions: [] };
  return { ...head, spec: plain(spec), functions: functionsOf(spec), warnings: unknownMembers(kind, spec) };
}

export function defaultExport(module: unknown): unknown {
  return isRecord(module) ? module["default"] : undefined;
}
