// Runs the console's server until it receives a signal.

import { fstatSync, readdirSync } from "node:fs";
import { isIP } from "node:net";
import { constants, getPriority, setPriority } from "node:os";
import { asLines } from "../../../model/one-line.ts";
import { EXIT, errorText, SystoleError } from "../../../os/errors.ts";
import type { ProxyOptions } from "../../../web/auth/origin.ts";
import { TokenDirectory } from "../../../web/auth/token-directory.ts";
import { LINK_LIFETIME_HOURS, startWeb } from "../../../web/server.ts";
import { callerOf } from "../../caller.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, socketPath } from "../../session.ts";
import { type ListenFlags, parseListenAddress, readTlsFiles } from "../listen-flags.ts";

export interface ServeFlags extends ListenFlags, ProxyFlags, SessionOptions {
  readonly dir: string;
  readonly link: boolean;
}

/**
 * Returns the exit code on SIGINT or SIGTERM. Nothing needs closing: the server writes no file, and the node completes
 * a change that it has accepted.
 */
export async function serve(io: CliIo, flags: ServeFlags): Promise<number> {
  const stopped = new Promise((resolve) => {
    process.once("SIGTERM", resolve);
    io.interrupted().addEventListener("abort", resolve);
  });

  const log = (text: string) => io.err(asLines([text]));
  const printsLink = flags.link && !writesToJournal(io);
  const tokens = new TokenDirectory(flags.dir);
  // A user who may not read the stored tokens can still run a console, and log in with the printed link.
  const usesStored = !printsLink || tokens.isAccessible();
  if (usesStored) tokens.list();
  else log(`systole: This user may not read ${tokens.path}, so the tokens there are not valid.`);

  const web = await startWeb({
    ...parseListenAddress(flags.listen),
    ...readProxyFlags(flags),
    sockets: [socketPath(io, flags)],
    tokenSocket: socketPath(io, flags),
    tls: readTlsFiles(flags, "the console"),
    findToken: (id) => (usesStored ? findOrLog(tokens, id, log) : undefined),
    logAccess: log,
    logError: log,
  });
  lowerPriority();

  const link = printsLink ? web.loginLink(callerOf(io), "administrator") : undefined;
  const howToLogIn =
    link === undefined
      ? 'To log in, create a token: "systole web token create NAME".'
      : `This link logs in as an administrator, for ${LINK_LIFETIME_HOURS} hours or until Ctrl-C:\n\n  ${link}\n`;
  printResult(io, flags, { url: web.url, link }, howToLogIn, [`The console listens on ${web.url}`]);

  await stopped;
  return EXIT.ok;
}

/** Looks up a stored token. A token that cannot be read counts as invalid; the reason goes only to the log. */
function findOrLog(tokens: TokenDirectory, id: string, log: (text: string) => void) {
  try {
    return tokens.find(id);
  } catch (error) {
    log(errorText(error));
    return undefined;
  }
}

/**
 * Whether standard output goes to systemd's journal. The login link is not printed there, because more people may read
 * the journal than may change the cluster. Child processes inherit JOURNAL_STREAM, so the variable counts only if it
 * names this output.
 */
function writesToJournal(io: CliIo): boolean {
  const { dev, ino } = fstatSync(process.stdout.fd, { bigint: true });
  return io.env["JOURNAL_STREAM"] === `${dev}:${ino}`;
}

/** Lowers the CPU priority, so that the cluster's services come first. On Linux, each thread has its own priority. */
function lowerPriority(): void {
  const nice = Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL);
  for (const thread of readdirSync("/proc/self/task")) {
    try {
      setPriority(Number(thread), nice);
    } catch {
      // The thread has ended.
    }
  }
}

interface ProxyFlags {
  readonly publicUrl?: string;
  readonly trustedProxy?: string;
}

/** The characters that a cookie's path can hold. */
const COOKIE_PATH = /^[\w.~/-]*$/;

function readProxyFlags({ publicUrl, trustedProxy }: ProxyFlags): ProxyOptions {
  const trustedProxies = trustedProxy?.split(",").map((address) => address.trim());
  if (trustedProxies?.some((address) => isIP(address) === 0))
    throw new SystoleError("usage", `--trusted-proxy is "${trustedProxy}". Give IP addresses, such as 127.0.0.1,::1.`);
  return { trustedProxies, publicUrl: publicUrl === undefined ? undefined : parsePublicUrl(publicUrl) };
}

function parsePublicUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "http:")
    throw new SystoleError(
      "tls-required",
      "--public-url begins with http:, so tokens would cross the network unencrypted. Use https:.",
    );
  if (url?.protocol !== "https:" || url.href !== url.origin + url.pathname || !COOKIE_PATH.test(url.pathname))
    throw new SystoleError(
      "usage",
      "--public-url is not valid. Give a host and perhaps a port and a path, such as https://ha.example.com/console/.",
    );
  return new URL(url.href.replace(/\/*$/, "/"));
}
