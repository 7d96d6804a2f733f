// Applies the changes of the configuration files to the running server. Redis cannot reread them itself, so the agent
// sends each changed directive with CONFIG SET.

import { AgentError } from "systole/sdk";
import type { Unapplied } from "../shared/reload.ts";
import { type Connection, expectSuccess } from "./client.ts";
import { changedNames, type Directives, readDirectives, recordApplied } from "./directives.ts";
import { liveSetting, setReplicationLogin } from "./login.ts";
import { type Ctx, END_OF_CHECK } from "./parameters.ts";
import { isAlive, read, withServer } from "./server.ts";

/** The directives that `serverArguments` overrides, with their other names. */
const OWN = /^(port|daemonize|supervised|(replica|slave)of|(replica|slave)-announce-ip)$/;
const OWN_WITH_TLS = /^tls-(port|replication)$/;
/** Redis could change these at run time, but that may lock the agent out, divide the data, or let a replica write. */
const ONLY_AT_START = /^(bind|requirepass|dir|dbfilename|(replica|slave)-read-only)$/;
/** Setting this makes Redis reread all its TLS files, so it is sent even if it is unchanged. */
const CERTIFICATE = "tls-cert-file";
/** From this version on, one CONFIG SET takes several settings, and applies all or none. */
const ATOMIC_VERSION = 7;
/** The server's quote of a rejected line. Its arguments may be a password. */
const QUOTED_ARGUMENTS = /^(>>> '\S+) .*'$/m;

/**
 * Has the program read the files. It has no option to test them, so an invalid argument follows: it exits at the first
 * error, and reaches that argument only if the files have none.
 */
async function checkSyntax({ params: { program, configuration, user }, run }: Ctx): Promise<void> {
  const { stdout, stderr } = await run(program, [configuration, "--port", END_OF_CHECK], { user, allowFailure: true });
  const output = `${stderr}${stdout}`;
  if (output.includes(END_OF_CHECK)) return;
  throw new AgentError(
    "generic",
    `Redis rejects its configuration: ${output.replace(QUOTED_ARGUMENTS, "$1 ...'").trim()}`,
  );
}

/** What a changed directive needs. Redis shows that it can change a setting by accepting the present value. */
async function needOf(redis: Connection, name: string, value: string | undefined): Promise<"set" | "restart" | "none"> {
  // Only a start gives a removed directive its default. Some directives, such as `user`, are no settings.
  if (value === undefined || (await redis.call("CONFIG", "GET", name)) === "") return "restart";

  const live = await liveSetting(redis, name);
  if (live === value) return "none";
  if (ONLY_AT_START.test(name)) return "restart";
  return (await redis.attempt("CONFIG", "SET", name, live)).isError ? "restart" : "set";
}

async function apply(ctx: Ctx, redis: Connection, directives: Directives): Promise<Unapplied> {
  const { majorVersion, loadedPercent } = await read(redis);
  if (loadedPercent !== undefined) throw new AgentError("generic", "Redis is loading its data. Reload it afterwards.");

  const isOwn = (name: string) => OWN.test(name) || (ctx.params.tlsCa !== undefined && OWN_WITH_TLS.test(name));
  const changed = await changedNames(ctx, directives);
  const needRestart: string[] = [];
  const toSet = new Set(directives.has(CERTIFICATE) ? [CERTIFICATE] : []);
  for (const name of changed.filter((one) => !isOwn(one))) {
    const need = await needOf(redis, name, directives.get(name));
    if (need === "restart") needRestart.push(name);
    else if (need === "set") toSet.add(name);
  }

  const pairs = [...toSet].map((name) => [name, directives.get(name) ?? ""]);
  for (const words of majorVersion >= ATOMIC_VERSION && pairs.length > 0 ? [pairs.flat()] : pairs)
    expectSuccess("a setting", [await redis.attempt("CONFIG", "SET", ...words)]);
  // As after a start, the agent's login for replication outranks that of the files.
  await setReplicationLogin(ctx, redis);

  await recordApplied(ctx, directives, needRestart);
  return { needRestart, overridden: changed.filter((name) => isOwn(name) && directives.has(name)) };
}

export async function reread(ctx: Ctx): Promise<Unapplied | undefined> {
  if (!(await isAlive(ctx))) return undefined;

  await checkSyntax(ctx);
  const directives = await readDirectives(ctx);
  if (directives === undefined)
    throw new AgentError("generic", `${ctx.params.configuration}, or a file that it includes, cannot be read.`);
  return await withServer(ctx, (redis) => apply(ctx, redis, directives));
}
