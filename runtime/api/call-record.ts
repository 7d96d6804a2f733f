// A request to the control socket in a few words, for the audit: who, what, about which things, and what came of it. Values are left out, because
// some of them are secrets.

import { isRecord } from "../kernel/objects.ts";
import type { Caller } from "./access.ts";

/** One answered request. */
export interface CallRecord extends Caller {
  /** As the control API calls it. */
  readonly call: string;
  readonly object: string;
  readonly outcome: string;
}

/** Members of parameters that name things; all others are values, or texts of people. */
const NAMING = ["name", "node", "resource", "section", "number", "kind", "request"] as const;
/** A change of the whole configuration names everything in it. */
const MAX_NAMES = 20;
const MAX_CHARACTERS = 200;

/** What the request is about. `params`: as the client has said them, so they can be anything. */
export function objectOf(params: unknown): string {
  if (!isRecord(params)) return "";
  const { change, request } = params;
  const names = isRecord(change) ? changedIds(change["edits"]) : namesIn(isRecord(request) ? request : params);
  const shown = names.slice(0, MAX_NAMES).map((name) => name.slice(0, MAX_CHARACTERS));
  return [...new Set(shown), ...(names.length > MAX_NAMES ? ["..."] : [])].join(" ");
}

function namesIn(about: Readonly<Record<string, unknown>>): string[] {
  return NAMING.flatMap((member) => {
    const name = about[member];
    return typeof name === "string" || typeof name === "number" ? [`${name}`] : [];
  });
}

/** Of the elements that are made, changed or deleted. */
function changedIds(edits: unknown): string[] {
  return (Array.isArray(edits) ? edits : []).flatMap((edit: unknown) => {
    if (!isRecord(edit)) return [];
    const { path, element } = edit;
    const last: unknown = Array.isArray(path) ? path.at(-1) : element;
    if (!isRecord(last)) return [];
    const id = isRecord(last["attributes"]) ? last["attributes"]["id"] : last["id"];
    return [id, last["name"]].find((name) => typeof name === "string") ?? [];
  });
}

/** "done", or what the cluster says to it: "refused: stale". */
export function outcomeOf(result: unknown): string {
  if (!isRecord(result) || typeof result["outcome"] !== "string") return "done";
  const { outcome, code } = result;
  return typeof code === "string" ? `${outcome}: ${code}` : `${outcome}`;
}
