// What people are told of a plugin.

import type { AgentTraits } from "../../../sdk/agent-traits.ts";
import type { PluginKind } from "../../../sdk/mod.ts";

/** One parameter of a plugin, for people. */
export interface ParameterDescription {
  readonly name: string;
  readonly description: string;
  /** string, integer, number, boolean, duration, words, secret, or the allowed values joined by `|`. */
  readonly type: string;
  readonly required: boolean;
  /** As it would be written in the CIB. */
  readonly default?: string;
}

/**
 * How far a plugin is held. Transports run inside the node; everything else in a process of its own: in Deno without any
 * grant, or where there is no Deno, in Node, which holds nothing back. With full trust, which only the node's configuration
 * file grants, a plugin has all of Node.js and the rights of the node.
 */
export type Trust = "in-process, trusted" | "sandboxed" | "not sandboxed" | "full trust";

/** A plugin that was found, usable or not. */
export interface PluginDescription extends AgentTraits {
  readonly kind: PluginKind | "unknown";
  readonly name: string;
  /** What it is called: `ocf:systole:dummy`, `stonith:systole:dummy`, `systole:webhook`; a transport by its name. */
  readonly reference: string;
  readonly summary: string;
  /** Where it comes from: a path. */
  readonly file: string;
  /** bundled: of the release; configured: named by this node's configuration; agreed: by the cluster, by its digest; installed: an OCF agent. */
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
