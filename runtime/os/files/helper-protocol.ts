// The messages between a node and its file helper, the process that makes file system calls that may hang
// (helper-main.ts). Both are the same build, so nothing is validated.

import { serialize } from "node:v8";
import type { Arguments, CallName, Results } from "./calls.ts";

/**
 * The version of the messages. A helper refuses a node with another value, because an upgrade replaces the files under
 * a running node. Raise the number with every change of the calls. The second part is the version of V8's
 * serialisation, and not that of Node.js: agents depend on the helper, and must keep working after an update of
 * Node.js.
 */
export const PROTOCOL = `6/${serialize(undefined).toString("hex")}`;

/** In place of the node's pid: the helper makes the calls for services, and shares no descriptor with the node. */
export const FOR_SERVICES = "services";
/** An exported agent passes its native module to the helper as an open file. This variable has the descriptor. */
export const NATIVE_VARIABLE = "SYSTOLE_NATIVE_DESCRIPTOR";

export interface FileRequest {
  readonly id: number;
  readonly name: CallName;
  readonly args: Arguments[CallName];
}

export type FileOutcome<Name extends CallName = CallName> =
  | { readonly result: Results[Name] }
  | { readonly code: string; readonly message: string };

export type FromHelper = "ready" | { readonly id: number; readonly outcome: FileOutcome };
