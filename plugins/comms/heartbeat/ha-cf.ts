// Parses the communication settings of Heartbeat's `ha.cf`, and ignores the rest.

export type Medium =
  | { readonly type: "ucast"; readonly device: string; readonly address: string }
  | { readonly type: "bcast"; readonly device: string }
  | {
      readonly type: "mcast";
      readonly device: string;
      readonly address: string;
      readonly port: number;
      readonly hops: number;
    };

export interface HaCf {
  readonly port: number;
  readonly keepaliveMs: number;
  readonly deadtimeMs: number;
  /** Startup grace period for a node that has not been seen yet. */
  readonly initdeadMs: number;
  readonly media: readonly Medium[];
  /** In lower case, as in Heartbeat. */
  readonly nodes: readonly string[];
  /** Nodes that are not in the file may join. */
  readonly mayJoin: boolean;
  /** Without it, the daemons run the services of haresources themselves. */
  readonly hasPacemaker: boolean;
  /** Lines with media that this transport does not support. */
  readonly unsupported: readonly string[];
}

const DEFAULT_PORT = 694;
const DEFAULT_KEEPALIVE_MS = 1_000;
const DEFAULT_DEADTIME_MS = 30_000;
const UNSUPPORTED = new Set(["serial", "ucast6", "mcast6", "rds"]);
const HIGHEST_PORT = 65_535;

/** `2`, `0.5`, `1500ms`, `500000us`. */
function milliseconds(word: string): number | undefined {
  const [, digits, unit = "s"] = /^(\d{1,9}(?:\.\d+)?)(s|ms|us)?$/i.exec(word) ?? [];
  if (digits === undefined) return undefined;
  return Math.round(Number(digits) * ({ s: 1_000, ms: 1, us: 0.001 }[unit.toLowerCase()] ?? 0));
}

function portIn(word: string): number | undefined {
  const port = Number(word);
  return Number.isInteger(port) && port > 0 && port <= HIGHEST_PORT ? port : undefined;
}

function isIPv4(word: string): boolean {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(word) && word.split(".").every((part) => Number(part) < 256);
}

/** Undefined for an invalid line. */
function mediaIn(type: "ucast" | "bcast" | "mcast", args: readonly string[]): Medium[] | undefined {
  const [device, address = "", port = "", hops = "1"] = args;
  if (device === undefined) return undefined;
  if (type === "bcast") return args.map((one) => ({ type, device: one }));
  if (!isIPv4(address)) return undefined;
  if (type === "ucast") return [{ type, device, address }];
  const number = portIn(port);
  return number === undefined || !/^\d{1,3}$/.test(hops)
    ? undefined
    : [{ type, device, address, port: number, hops: Number(hops) }];
}

interface Draft {
  port: number | undefined;
  keepalive: number | undefined;
  deadtime: number | undefined;
  initdead: number | undefined;
  mayJoin: boolean;
  hasPacemaker: boolean;
  readonly media: Medium[];
  readonly nodes: string[];
  readonly unsupported: string[];
}

/** Returns false for an invalid line. */
function parseLine(draft: Draft, keyword: string, args: readonly string[]): boolean {
  const [first = ""] = args;
  switch (keyword) {
    case "udpport":
      draft.port = portIn(first);
      return draft.port !== undefined;
    case "keepalive":
    case "deadtime":
    case "initdead":
      draft[keyword] = milliseconds(first);
      return draft[keyword] !== undefined;
    case "node":
      return draft.nodes.push(...args.map((name) => name.toLowerCase())) > 0;
    case "autojoin":
      draft.mayJoin = first !== "none";
      return ["none", "any", "other"].includes(first);
    case "crm":
    case "pacemaker":
      draft.hasPacemaker = !/^(off|no|false|n|0|)$/i.test(first);
      return true;
    case "ucast":
    case "bcast":
    case "mcast": {
      const media = mediaIn(keyword, args);
      draft.media.push(...(media ?? []));
      return media !== undefined;
    }
    default:
      if (UNSUPPORTED.has(keyword)) draft.unsupported.push([keyword, ...args].join(" "));
      return true;
  }
}

/** Parses the file, or returns an error text. */
export function readHaCf(file: string): HaCf | string {
  const unset = { port: undefined, keepalive: undefined, deadtime: undefined, initdead: undefined };
  const draft: Draft = { ...unset, mayJoin: false, hasPacemaker: false, media: [], nodes: [], unsupported: [] };
  for (const [index, line] of file.split("\n").entries()) {
    const [keyword = "", ...args] = line.replace(/#.*/, "").trim().split(/\s+/);
    if (!parseLine(draft, keyword, args)) return `line ${index + 1} is wrong: ${line.trim()}`;
  }
  if (draft.media.length === 0) return "it has no line ucast, bcast or mcast, so the other nodes are unreachable";
  const deadtimeMs = draft.deadtime ?? DEFAULT_DEADTIME_MS;
  const keepaliveMs = draft.keepalive ?? DEFAULT_KEEPALIVE_MS;
  if (keepaliveMs === 0 || deadtimeMs <= 2 * keepaliveMs) return "deadtime must be more than twice keepalive";
  return {
    port: draft.port ?? DEFAULT_PORT,
    keepaliveMs,
    deadtimeMs,
    initdeadMs: draft.initdead ?? defaultInitdead(deadtimeMs),
    media: draft.media,
    nodes: [...new Set(draft.nodes)],
    mayJoin: draft.mayJoin,
    hasPacemaker: draft.hasPacemaker,
    unsupported: draft.unsupported,
  };
}

/** Heartbeat's default for `initdead`. */
function defaultInitdead(deadtimeMs: number): number {
  if (deadtimeMs > 10_000) return deadtimeMs;
  return deadtimeMs < 6_000 ? 12_000 : 2 * deadtimeMs;
}
