// The contract of an arbiter: a compare-and-swap register at a third site, which breaks the tie between two partitions.
//
// The cluster decides what it writes. The arbiter stores one text, and replaces it only if it is unchanged since it was
// read. The comparison must be atomic and linearizable, and a write must be durable before it is acknowledged.
// Otherwise split brain is possible.

import type { Static, TObject } from "typebox";
import type { Context } from "./context.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";

/** The content of the register. */
export interface RegisterContent {
  /** Exactly as it was written. */
  readonly text: string;
  /** Version of this content. Each replacement gets a tag that was never used before. At most 1,024 characters. */
  readonly tag: string;
}

/** A conditional write to the register. */
export interface RegisterReplacement {
  readonly text: string;
  /** Write only if the register still has this tag. If omitted, write only if the register is empty. */
  readonly expectedTag?: string;
}

/** The definition of an arbiter. */
export interface ArbiterSpec<Schema extends TObject = TObject, P extends Permissions = Permissions> {
  /**
   * Also the file name: lower-case letters, digits and hyphens. It is `quorum.arbiter.plugin` in the node
   * configuration.
   */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Schema of `quorum.arbiter.parameters` in the node configuration. */
  readonly parameters: Schema;
  readonly permissions?: P;
  /** Every plugin is strict. `true` confirms that to `upgrade check`, and `false` causes a warning. */
  readonly strict?: boolean;
  /** Memory limit of the plugin's process. A process that exceeds it is restarted. Default 128. */
  readonly memoryLimitMiB?: number;
  /**
   * Timeouts that are only informational. The cluster allows 1.5 s for a call from a partition that waits for the
   * arbiter, and 5 s for other calls.
   */
  readonly timeouts?: Partial<Record<"read" | "replace", string>>;
  /** Returns the current content, or undefined only if the register is empty. Rejects when in doubt. */
  read(ctx: Context<Static<Schema>, P>): Promise<RegisterContent | undefined>;
  /**
   * "replaced": the write is durable. "conflict": the content differs, and the write will never take effect. Rejects in
   * every other case; the cluster then treats the outcome as unknown and reads again.
   */
  replace(wanted: RegisterReplacement, ctx: Context<Static<Schema>, P>): Promise<"replaced" | "conflict">;
}

/** Defines an arbiter, without running anything. Make it the default export of a file of the same name. */
export function defineArbiter<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: ArbiterSpec<Schema, P>,
): Plugin<"arbiter", ArbiterSpec<Schema, P>> {
  return brand("arbiter", spec);
}
