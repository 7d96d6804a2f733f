// Manages the agent's settings in postgresql.auto.conf. It edits the file, because a stopped or recovering server
// accepts no ALTER SYSTEM.

import { dataVersion } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { connectionTo } from "./session.ts";
import { slotOf } from "./slots.ts";
import { userFiles } from "./user-files.ts";

/** From this version on, a standby can synchronize logical slots, for which it connects to a database. */
const SLOT_SYNC_VERSION = 17;
/** Both ends detect a dead connection after this time. A stopping primary waits as long for an unreachable standby. */
const LINK_TIMEOUT = "15s";

export type Settings = Readonly<Record<string, string | undefined>>;

export async function linesOf({ fs, params }: Ctx): Promise<readonly string[]> {
  const text = (await fs.readText(`${params.dataDirectory}/postgresql.auto.conf`)) ?? "";
  return text.split("\n").filter((line) => line !== "");
}

function lineOf(name: string, value: string): string {
  return `${name} = '${value.replaceAll("'", "''")}'`;
}

function withSettings(lines: readonly string[], settings: Settings): readonly string[] {
  const kept = lines.filter((line) => !Object.hasOwn(settings, /^\s*(\w+)/.exec(line)?.[1] ?? ""));
  const added = Object.entries(settings).flatMap(([name, value]) => (value === undefined ? [] : [lineOf(name, value)]));
  return [...kept, ...added];
}

export async function isConfigured(ctx: Ctx, settings: Settings): Promise<boolean> {
  const lines = await linesOf(ctx);
  return [...lines].sort().join("\n") === [...withSettings(lines, settings)].sort().join("\n");
}

/** Writes the settings; undefined removes one. Resolves with whether anything has changed. */
export async function configure(ctx: Ctx, settings: Settings): Promise<boolean> {
  if (await isConfigured(ctx, settings)) return false;
  const file = `${ctx.params.dataDirectory}/postgresql.auto.conf`;
  const text = `${withSettings(await linesOf(ctx), settings).join("\n")}\n`;
  await userFiles(ctx).overwrite(`${file}.new`, text);
  await userFiles(ctx).move(`${file}.new`, file);
  return true;
}

/** Also reloads the running server. */
export async function reconfigure(ctx: Ctx, settings: Settings): Promise<void> {
  if (await configure(ctx, settings)) await ctx.daemon.signal("SIGHUP");
}

/** Settings for following the server on that node, or none. Only a primary has slots. */
export async function upstreamSettings(ctx: Ctx, node: string | undefined, hasSlot = true): Promise<Settings> {
  const version = (await dataVersion(ctx)) ?? 0;
  const database = version >= SLOT_SYNC_VERSION ? " dbname=postgres" : "";
  const options = `application_name=${ctx.node} options=-cwal_sender_timeout=${LINK_TIMEOUT}${database}`;
  return {
    primary_conninfo: node === undefined ? "" : `${connectionTo(ctx, node)} ${options}`,
    primary_slot_name: node !== undefined && hasSlot ? slotOf(ctx.node) : "",
    wal_receiver_timeout: LINK_TIMEOUT,
    wal_retrieve_retry_interval: "1s",
  };
}
