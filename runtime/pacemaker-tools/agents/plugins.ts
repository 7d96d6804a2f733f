// Finds plugins for lists and metadata: those of the running node, or the bundled ones where no node answers.

import type { Session } from "../../client/session.ts";
import { DESCRIBE_TIMEOUT_MS } from "../../client/timeouts.ts";
import { referenceOf } from "../../model/plugin-kinds.ts";
import { IMPLICIT_WATCHDOG } from "../../model/watchdog.ts";
import { hasCode } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { ToolContext } from "../context.ts";
import { toToolError } from "../exit-codes.ts";

export type AgentKind = "resource-agent" | "fence-device";
type Described = ApiResult<"plugin-describe">["plugins"][number];
export type Plugin = Pick<Described, "summary" | "verbs" | "parameters" | "timeouts">;

/** The description of the watchdog device. It is listed like a plugin, but the nodes implement it themselves. */
const WATCHDOG: Plugin = {
  summary: "Fences a node through its own watchdog.",
  verbs: [],
  parameters: [{ name: "disk", description: "A shared SBD disk.", type: "string", required: false }],
  timeouts: {},
};

/** A session with the local node; undefined if the node does not run, or does not admit this user. */
export async function optionalSession(context: ToolContext): Promise<Session | undefined> {
  try {
    return await context.process().session();
  } catch (error) {
    if (["disconnected", "insufficientPrivileges"].includes(toToolError(error).exit)) return undefined;
    throw error;
  }
}

/** The node's description of a plugin or an installed agent; undefined if the node has no usable agent of that name. */
export async function describedByNode(session: Session, name: string): Promise<Described | undefined> {
  try {
    return (await session.call("plugin-describe", { name }, { timeoutMs: DESCRIBE_TIMEOUT_MS })).plugins.find(isUsable);
  } catch (error) {
    if (hasCode(error, "not-found")) return undefined;
    throw error;
  }
}

const isUsable = ({ problem, verbs }: Described): boolean => problem === undefined || verbs.length > 0;

async function listedByNode(context: ToolContext): Promise<ApiResult<"plugin-list"> | undefined> {
  if (context.listPlugins !== undefined) return context.listPlugins();
  return (await optionalSession(context))?.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
}

export async function pluginNames(kind: AgentKind, context: ToolContext): Promise<string[]> {
  const builtIn = kind === "fence-device" ? [IMPLICIT_WATCHDOG] : [];
  const listed = await listedByNode(context);
  if (listed === undefined) {
    const { bundledFiles } = await import("../../plugin-host/describing.ts");
    return [...bundledFiles(kind).keys(), ...builtIn];
  }
  return [
    ...listed.plugins.filter((plugin) => plugin.kind === kind && isUsable(plugin)).map(({ name }) => name),
    ...builtIn,
  ];
}

export async function findPlugin(kind: AgentKind, name: string, context: ToolContext): Promise<Plugin | undefined> {
  if (kind === "fence-device" && name === IMPLICIT_WATCHDOG) return WATCHDOG;
  const session = await optionalSession(context);
  if (session !== undefined) return describedByNode(session, referenceOf(kind, name));
  const { bundledManifest, describePlugin } = await import("../../plugin-host/describing.ts");
  const manifest = await bundledManifest({ kind, name });
  if (typeof manifest === "string") return undefined;
  return describePlugin({ kind, name, manifest, file: "", origin: "bundled", trust: "sandboxed" });
}
