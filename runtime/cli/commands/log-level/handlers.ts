// Arguments and output of `systole log-level`.

import { usage } from "../../../client/errors.ts";
import { given } from "../../../kernel/objects.ts";
import { asLines } from "../../../model/one-line.ts";
import { refused } from "../../../os/errors.ts";
import { type LogLevel, MAX_LOG_LIFETIME_MS } from "../../../os/log-levels.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { readValidity } from "../member/handlers.ts";

export interface LogLevelFlags extends SessionOptions {
  readonly node?: string;
  readonly lifetime?: string;
}

type NodeLevel = ApiResult<"log-level">["nodes"][number];

const WITHOUT_ANSWER = {
  absent: "offline; it starts with its configured level",
  silent: "unknown, because it did not respond. Try again.",
} as const;

export async function runGet(io: CliIo, flags: LogLevelFlags): Promise<void> {
  const { nodes } = await withClient(io, flags, (session) => session.call("log-level", given({ node: flags.node })));
  print(io, flags, nodes, true);
}

/** Sets the log level, or resets it if `level` is undefined. An offline member is a failure only if it was named. */
export async function runSet(io: CliIo, flags: LogLevelFlags, level: LogLevel | undefined): Promise<void> {
  const { node, lifetime } = flags;
  const lifetimeMs = lifetime === undefined ? 1 : Math.ceil(readValidity(lifetime));
  if (lifetimeMs > MAX_LOG_LIFETIME_MS)
    throw usage('--lifetime is at most 168h. For a lasting level, set "log.level" in the node\'s file, and reload it.');

  const params = { change: { ...given({ level }), lifetimeMs }, ...given({ node }) };
  const { nodes } = await withClient(io, flags, (session) => session.call("log-level-set", params));
  const isDone = nodes.every(({ state }) => state === "answered" || (state === "absent" && node === undefined));
  print(io, flags, nodes, isDone);
  if (!isDone) throw refused("no-answer", "");
}

function print(io: CliIo, { json }: LogLevelFlags, nodes: readonly NodeLevel[], ok: boolean): void {
  io.out(
    json
      ? `${JSON.stringify({ ok, nodes })}\n`
      : asLines(nodes.map((member) => `${member.node}: ${levelText(member)}`)),
  );
}

function levelText({ state, levels }: NodeLevel): string {
  if (levels === undefined) return WITHOUT_ANSWER[state === "answered" ? "silent" : state];

  const { level, configured, remainingMs } = levels;
  if (remainingMs === undefined) return level;
  return `${level} for ${Math.ceil(remainingMs / 60_000)} min, then ${configured}`;
}
