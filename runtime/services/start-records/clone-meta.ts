// The meta attributes that tell an agent of its clone. Agents such as DRBD's refuse to work without them, and after a
// deletion only the start record has them.

import { type AgentCall, DELETED_PROBE } from "../calls.ts";
import type { StartRecord } from "./records.ts";

const NAMES = /^(clone|globally_unique|notify|(clone|promoted|master)(_node)?_max)$/;

/** Undefined unless the call is for an instance of a clone. */
export function cloneMetaOf({ meta }: AgentCall): StartRecord["cloneMeta"] {
  if (meta["clone_max"] === undefined) return undefined;
  return Object.fromEntries(Object.entries(meta).filter(([name]) => NAMES.test(name)));
}

/** An instance ends as the member of its clone, even if that is no longer configured. */
export function metaFor({ verb, meta }: AgentCall, { cloneMeta }: StartRecord): AgentCall["meta"] {
  const isEnding = verb === "demote" || verb === "stop" || DELETED_PROBE in meta;
  return isEnding && meta["clone_max"] === undefined ? { ...cloneMeta, ...meta } : meta;
}
