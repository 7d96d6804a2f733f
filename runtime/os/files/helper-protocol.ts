// The messages between a node and its file helper. Both are the same build, so nothing is validated.

import { serialize } from "node:v8";
import type { Arguments, CallName, Results } from "./calls.ts";

/**
 * An upgrade replaces the files under a running node, so a helper refuses a node with another value. Raise the number
 * with every change of the calls. Of Node.js, only the version of V8's serialisation counts: agents depend on the
 * helper, and must outlive an update.
 */
export const PROTOCOL = `6/${serialize(undefined).toString("hex")}`;

/** In place of the node's pid: the helper makes the calls for services, and shares no descriptor with the node. */
export const FOR_SERVICES = "services";

export interface FileRequest {
  readonly id: number;
  readonly name: CallName;
  readonly args: Arguments[CallName];
}

export type FileOutcome<Name extends CallName = CallName> =
  | { readonly result: Results[Name] }
  | { readonly code: string; readonly message: string };

export type FromHelper = "ready" | { readonly id: number; readonly outcome: FileOutcome };
