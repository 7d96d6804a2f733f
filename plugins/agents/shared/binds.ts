// Extracts the TCP listen addresses from an nginx or HAProxy configuration, and detects reloads that would fail. The
// servers' own checks miss a port that is in use. The parser is incomplete, so syntax that it does not understand never
// blocks a reload.

import type { PreflightResult, Run } from "systole/sdk";
import {
  covers,
  formatPortInUse,
  isOwn,
  type Listener,
  listening,
  overlap,
  readListeners,
  type Sockets,
} from "./workers.ts";

export interface Bind {
  /** As `ss` shows it. Undefined: the server may listen on these ports, at any address, or not at all. */
  readonly host: string | undefined;
  readonly first: number;
  readonly last: number;
}

const ANYTHING: Bind = { host: undefined, first: 0, last: 65_535 };
const IPV4 = /^\d+\.\d+\.\d+\.\d+$/;

function bindOf(host: string | undefined, ports: string): Bind {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(ports) ?? [];
  return first === undefined ? ANYTHING : { host, first: Number(first), last: Number(last) };
}

/** Undefined for a host name. */
function hostOf(written: string): string | undefined {
  if (written === "" || written === "*") return "0.0.0.0";
  if (IPV4.test(written)) return written;
  const [, version6] = /^\[?([0-9a-f]*:[0-9a-f:]*)\]?$/.exec(written.toLowerCase()) ?? [];
  return version6 && `[${version6}]`;
}

function nginxListen([address = "", ...options]: readonly string[]): readonly Bind[] {
  if (address.startsWith("unix:") || options.includes("udp") || options.includes("quic")) return [];
  if (/^[\d-]+$/.test(address)) return [bindOf("0.0.0.0", address)];
  const [, host = "", ports = "80"] = /^(.*?)(?::([\d-]+))?$/.exec(address) ?? [];
  return [bindOf(host === "[::]" && options.includes("ipv6only=off") ? "*" : hostOf(host), ports)];
}

/** `end`: a semicolon or a brace. */
export function* nginxStatements(text: string): Generator<{ words: readonly string[]; end: string }> {
  let words: string[] = [];
  for (const [token] of text.matchAll(/#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{\w+\}|[^\s;{}])+/g)) {
    if (/^[;{}]$/.test(token)) {
      yield { words, end: token };
      words = [];
    } else if (!token.startsWith("#")) words.push(token.replace(/^["']|["']$/g, ""));
  }
}

/** From the output of `nginx -T`. */
export function nginxBinds(dump: string): readonly Bind[] {
  const binds: Bind[] = [];
  const blocks: { readonly name: string | undefined; listens: boolean }[] = [];
  for (const { words: args, end: token } of nginxStatements(dump)) {
    const block = token === "}" ? blocks.pop() : blocks.at(-1);
    if (token === "{") blocks.push({ name: args[0], listens: false });
    // A server block without `listen` has a default port.
    else if (token === "}" && block?.name === "server" && !block.listens)
      binds.push(bindOf(undefined, "80"), bindOf(undefined, "8000"));
    else if (token === ";" && args[0] === "listen") {
      binds.push(...nginxListen(args.slice(1)));
      if (block !== undefined) block.listens = true;
    }
  }
  return binds;
}

/** `isSure`: the line is known to be in effect, and not in a condition or a disabled section. */
function haproxyBind([addresses = "", ...options]: readonly string[], isSure: boolean): readonly Bind[] {
  // A listener that is bound to an interface or a namespace may share its address with others, so its host is left
  // open.
  const isApart = options.includes("interface") || options.includes("namespace");
  return addresses.split(",").flatMap((address) => {
    if (/^(\/|(unix|abns|quic[46]|udp[46]?)@)/.test(address)) return [];
    const [, written = "", ports = ""] = /^(?:(?:ipv4|tcp4?)@)?(.*):([^:]*)$/.exec(address) ?? [];
    const host = hostOf(written);
    if (!isSure || isApart) return [bindOf(undefined, ports)];
    return [bindOf(host === "[::]" && !options.includes("v6only") ? "*" : host, ports)];
  });
}

/** From the text of HAProxy's configuration file. */
export function haproxyBinds(text: string): readonly Bind[] {
  const sections = text.replace(/#.*/g, "").split(/^\s*(?=(?:global|defaults|frontend|listen|backend|peers)\b)/m);
  const isDisabled = (section: string): boolean => /^\s*disabled\s*$/m.test(section);
  const mayBeDisabled = sections.some((section) => section.startsWith("defaults") && isDisabled(section));
  let conditions = 0;
  return sections.flatMap((section) =>
    section.split("\n").flatMap((line) => {
      const [keyword, ...args] = line.trim().split(/\s+/);
      if (keyword === ".if") conditions += 1;
      if (keyword === ".endif") conditions -= 1;
      return keyword === "bind" ? haproxyBind(args, conditions === 0 && !mayBeDisabled && !isDisabled(section)) : [];
    }),
  );
}

function hasPort({ first, last }: Bind, port: string): boolean {
  return first <= Number(port) && Number(port) <= last;
}

function isTakenBy(binds: readonly Bind[], other: Listener): boolean {
  return binds.some((bind) => bind.host !== undefined && hasPort(bind, other.port) && overlap(bind.host, other.host));
}

/** For a server that does not run: whether its ports are free. */
export async function checkPorts(run: Run, binds: readonly Bind[]): Promise<PreflightResult> {
  const taken = (await readListeners(run))?.find((other) => isTakenBy(binds, other));
  return taken === undefined ? "ready" : { notReady: formatPortInUse(taken), cause: "local" };
}

/** Whether the reload would remove the listener that serves `url`. */
function dropsListener(binds: readonly Bind[], sockets: Sockets, url: string): boolean {
  const [, secure, name = "", port = secure ? "443" : "80"] =
    /^http(s)?:\/\/(?:[^/]*@)?([^/]*?)(?::(\d+))?(?:[/?]|$)/.exec(url) ?? [];
  const serves = (host: string | undefined): boolean => host === undefined || !IPV4.test(name) || covers(host, name);
  const has = sockets.listeners.some((one) => isOwn(sockets, one) && one.port === port && serves(one.host));
  return has && !binds.some((bind) => hasPort(bind, port) && serves(bind.host));
}

/** Why the server must not be reloaded with these addresses; undefined if no problem is known. */
export function bindProblem(binds: readonly Bind[], sockets: Sockets, url: string | undefined): string | undefined {
  // Without a listening worker, the server's own listeners cannot be told from others.
  if (listening(sockets).length === 0) return undefined;
  const taken = sockets.listeners.find((other) => !isOwn(sockets, other) && isTakenBy(binds, other));
  if (taken !== undefined)
    return `The new configuration was not loaded, and a restart would fail too: ${formatPortInUse(taken)}`;
  if (url === undefined || !dropsListener(binds, sockets, url)) return undefined;
  return `The new configuration was not loaded, and a restart would fail too: it has no listener for ${url}. Keep the listener, or change the parameter url with it.`;
}
