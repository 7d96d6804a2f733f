// Checks whether a database listens where its clients connect. The agent's own queries do not show that, because they
// connect locally.

import { type BaseContext, type Daemon, type Run, shortestAddress } from "systole/sdk";
import { identityText } from "./stored-process.ts";
import { covers, readListeners } from "./workers.ts";

/** State key: the server's process and setting, then the addresses of its sockets. */
const LISTENING = "listening";
export const LOOPBACK = /^(127\.|\[?::1\]?$|localhost$)/;

type Ctx = BaseContext<unknown> & { readonly daemon: Daemon; readonly run: Run };

interface Server {
  /** Without a port, the sockets of the server's process are used. */
  readonly port?: number;
  /** Its configured addresses. The sockets are read again when this changes, or the process. */
  readonly setting?: string;
  /** A replica need not listen on the virtual IPs, which lead to the primary. */
  readonly isReplica?: boolean;
  /** Instances on other machines replicate with it. */
  readonly hasPeers?: boolean;
}

/** Undefined if the sockets are not visible. */
async function boundHosts({ daemon, remainingMs, run, state }: Ctx, server: Server): Promise<string[] | undefined> {
  const { identity } = await daemon.adopt();
  if (identity === undefined) return undefined;

  const subject = `${identityText(identity)} ${server.setting ?? ""}`;
  const [known, ...knownHosts] = (await state.get(LISTENING))?.split("\n") ?? [];
  if (known === subject) return knownHosts;

  const all = await readListeners((program, args) => run(program, args, { timeoutMs: remainingMs() / 4 }));
  if (all === undefined) return undefined;

  const hosts = all
    .filter(({ port, pids }) => (server.port ? port === `${server.port}` : pids.includes(`${identity.pid}`)))
    .map(({ host }) => host.replace(/%[^\]]*/, "").replace(/^\[::ffff:([\d.]+)\]$/, "$1"));
  // A socket whose owner `ss` does not show may be the server's.
  const hasHiddenHolder = all.some(({ port, pids }) => port !== "" && pids.length === 0);
  if (hosts.length === 0 && !server.port && hasHiddenHolder) return undefined;

  await state.set(LISTENING, [subject, ...hosts].join("\n"), { lazy: true });
  return hosts;
}

/** As `ss` prints it. */
function hostOf(address: string): string {
  return address.includes(":") ? `[${shortestAddress(address)}]` : address;
}

/**
 * Why clients or other nodes cannot connect, as a sentence without the remedy. Listening on one virtual IP is enough,
 * because the others may be for replicas or for management.
 */
export async function whyUnreachable(ctx: Ctx, server: Server = {}): Promise<string | undefined> {
  const virtualIps = server.isReplica ? [] : (ctx.placement?.virtualIps ?? []);
  const hosts = virtualIps.length > 0 || server.hasPeers ? await boundHosts(ctx, server) : undefined;
  if (hosts === undefined) return undefined;

  const isBound = (address: string) => hosts.some((host) => covers(host, hostOf(address)));
  if (virtualIps.length > 0 && !virtualIps.some(isBound))
    return `Clients cannot connect to ${virtualIps.join(" or ")}, because the server does not listen there.`;

  const isCutOff = server.hasPeers && hosts.every((host) => LOOPBACK.test(host));
  return isCutOff ? "No other machine can connect, because the server listens only locally." : undefined;
}
