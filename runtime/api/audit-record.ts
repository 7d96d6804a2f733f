// Audit records of control API requests: caller, method, objects and outcome. Values are omitted, because some are
// secrets.

import { isRecord } from "../kernel/objects.ts";
import type { Caller } from "./access.ts";

export interface CallRecord extends Caller {
  /** On whose behalf the caller claims to act, such as the user who invoked sudo. The node cannot verify it. */
  readonly for?: string;
  /** The method name. */
  readonly call: string;
  readonly object: string;
  readonly outcome: string;
}

/** Parameters that identify objects. All others are values or free text. */
const IDENTIFYING_PARAMS = ["name", "node", "resource", "section", "number", "kind", "request"] as const;
/** A bulk change may name every element. */
const MAX_NAMES = 20;
const MAX_CHARACTERS = 200;

/** The objects that a request names. `params` is not validated yet. */
export function auditedObjects(params: unknown): string {
  if (!isRecord(params)) return "";
  const { change, request } = params;
  const names = isRecord(change) ? changedIds(change["edits"]) : namesIn(isRecord(request) ? request : params);
  const shown = names.slice(0, MAX_NAMES).map((name) => name.slice(0, MAX_CHARACTERS));
  return [...new Set(shown), ...(names.length > MAX_NAMES ? ["..."] : [])].join(" ");
}

/** The caller that a request claims, if that is not the verified user. `params` is not validated yet. */
export function auditedClaim(params: unknown, { user }: Caller): Pick<CallRecord, "for"> {
  const body = isRecord(params) ? [params["change"], params["request"], params].find(isRecord) : undefined;
  const who = body?.["who"];
  return typeof who === "string" && who !== "" && who !== user ? { for: who.slice(0, MAX_CHARACTERS) } : {};
}

function namesIn(about: Readonly<Record<string, unknown>>): string[] {
  return IDENTIFYING_PARAMS.flatMap((member) => {
    const name = about[member];
    return typeof name === "string" || typeof name === "number" ? [`${name}`] : [];
  });
}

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

/** For example "done" or "refused: stale". */
export function auditedOutcome(result: unknown): string {
  if (!isRecord(result) || typeof result["outcome"] !== "string") return "done";
  const { outcome, code } = result;
  return typeof code === "string" ? `${outcome}: ${code}` : `${outcome}`;
}
