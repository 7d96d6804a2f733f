// The messages between a node and its spawner, the helper process that starts its programs (start-queue.ts). Both are
// the same build, so nothing is validated.

import type { ExitStatus } from "../../../../sdk/mod.ts";
import type { ChildRequest } from "../child.ts";

/**
 * An upgrade replaces the files under a running node, so a spawner refuses a node with another value. Raise the number
 * with every change of the messages or arguments.
 */
export const PROTOCOL = `6/${process.version}`;

export type OutputName = "stdout" | "stderr";

/** Messages about a child that has started. */
export type ToChild =
  /** Answered by `written`. Without bytes, it ends the input. */
  | { readonly kind: "write"; readonly bytes?: Uint8Array }
  | { readonly kind: "close-input" }
  | { readonly kind: "release-output" }
  /** Asks for the next chunk. */
  | { readonly kind: "read"; readonly name: OutputName };

export type FromChild =
  | { readonly kind: "written"; readonly failed: boolean }
  /** Null is the end. */
  | { readonly kind: "output"; readonly name: OutputName; readonly bytes: Uint8Array | null }
  | { readonly kind: "exited"; readonly status: ExitStatus | undefined }
  | { readonly kind: "finished"; readonly status: ExitStatus | undefined };

export type ToSpawner = { readonly id: number } & (
  | ToChild
  | { readonly kind: "start"; readonly request: ChildRequest }
);

export type FromSpawner =
  | { readonly kind: "ready" }
  /** The number of pipes that leftover processes hold open has changed. */
  | { readonly kind: "leftover-pipes"; readonly change: number }
  | ({ readonly id: number } & (
      | FromChild
      | { readonly kind: "started"; readonly pid: number; readonly startTicks: number }
      | { readonly kind: "failed"; readonly code: string; readonly message: string }
    ));
