// Reads the configuration and the log of a Redis server that is down, and sets a damaged append-only file aside.

import { AgentError } from "systole/sdk";
import { isAdmitted, recordHighWater } from "../replication/follower.ts";
import { primaryOf, readPeers } from "../replication/peers.ts";
import { readRecord } from "../replication/record.ts";
import type { Ctx } from "./parameters.ts";

const DAMAGED = /(Bad file format|Unexpected end of file) reading the append only file/;

/** The last value of a setting in the configuration file. */
export async function configured({ fs, params }: Ctx, name: string): Promise<string | undefined> {
  const file = (await fs.readText(params.configuration)) ?? "";
  return [...file.matchAll(new RegExp(`^\\s*${name}\\s+["']?(.*?)["']?\\s*$`, "gim"))].at(-1)?.[1];
}

export function keptName(path: string, time: Date): string {
  return `${path}.kept-${time.toISOString().replace(/[-:]|\.\d+/g, "")}`;
}

/** The last warnings in the log file. A server with a log file prints nothing. */
export async function lastWarnings(ctx: Ctx): Promise<string> {
  const file = await configured(ctx, "logfile");
  if (!file?.startsWith("/")) return "";
  const { stdout } = await ctx.run("tail", ["-n", "2", file], { user: ctx.params.user, allowFailure: true });
  const warnings = [...stdout.matchAll(/^\d+:\w .*? # (.*)$/gm)].map(([, text]) => text);
  return warnings.length === 0 ? "" : `${file} ends with: ${warnings.join(" ")}`;
}

/**
 * Sets a damaged append-only file aside if there is a primary to copy, and resolves with whether it did. `warnings`: the last server's final log lines.
 * A power loss can damage the file, and so does Redis 7.0 itself when its disk is full.
 */
export async function setDamagedDataAside(ctx: Ctx, warnings: string): Promise<boolean> {
  const primary = DAMAGED.test(warnings) ? primaryOf(await readPeers(ctx)) : undefined;
  if (primary === undefined || !isAdmitted(await readRecord(ctx.record), primary)) return false;
  const path = `${await configured(ctx, "dir")}/${(await configured(ctx, "appenddirname")) ?? "appendonlydir"}`;
  const options = { user: ctx.params.user, allowFailure: true };
  const size = await ctx.run("du", ["-sb", path], options);
  if (!path.startsWith("/") || size.code !== 0) return false;
  const [blocks = 0, blockBytes = 0] = (await ctx.run("stat", ["-f", "-c", "%a %S", path], options)).stdout.split(" ");
  if (Number(blocks) * Number(blockBytes) < Number.parseInt(size.stdout, 10))
    throw new AgentError("generic", `${path} is damaged, and there is no room for a new copy beside it. Make room.`);
  const kept = keptName(path, new Date());
  await ctx.run("mv", ["-T", path, kept], { user: ctx.params.user });
  await recordHighWater(ctx, undefined);
  ctx.log.warn(`Copying all data from ${primary.node}: the append-only file is damaged. It is kept in ${kept}.`);
  return true;
}
