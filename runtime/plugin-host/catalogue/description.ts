// Types of plugin descriptions.

import type { AgentTraits } from "../../../sdk/agent-traits.ts";
import type { PluginKind } from "../../../sdk/mod.ts";

export interface ParameterDescription {
  readonly name: string;
  readonly description: string;
  /** string, integer, number, boolean, duration, words, secret, or the allowed values joined by `|`. */
  readonly type: string;
  readonly required: boolean;
  /** As it would be written in the CIB. */
  readonly default?: string;
  /** The restrictions of its value, such as `minimum 1, maximum 65535`. */
  readonly limits?: string;
  /** It is a former name of this parameter. */
  readonly renamedTo?: string;
  /** What to do instead of using it. */
  readonly deprecated?: string;
}

/**
 * A plugin's isolation. Transports run inside the node. Others have their own process: Deno without permissions, or
 * unconfined Node.js where there is no Deno. Full trust, which only the node's configuration file grants, gives all of
 * Node.js and the node's privileges.
 */
export type Trust = "in-process, trusted" | "sandboxed" | "not sandboxed" | "full trust";

export interface PluginDescription extends AgentTraits {
  readonly kind: PluginKind | "unknown";
  readonly name: string;
  /** `ocf:systole:dummy`, `stonith:systole:dummy`, `systole:webhook`, or a transport's name. */
  readonly reference: string;
  readonly summary: string;
  readonly file: string;
  /**
   * bundled: with the release; configured: in this node's configuration; agreed: in the cluster's lock; installed: an
   * OCF or fence agent.
   */
  readonly origin: "bundled" | "configured" | "agreed" | "installed";
  readonly trust: Trust;
  readonly api?: number;
  readonly verbs: readonly string[];
  readonly parameters: readonly ParameterDescription[];
  readonly permissions: Readonly<Record<string, readonly string[]>>;
  readonly timeouts: Readonly<Record<string, string>>;
  /** Why it cannot be used, if so. */
  readonly problem?: { readonly code: string; readonly text: string };
}
