// Checks capability calls against the manifest, with the host's matcher. Checks that need a real machine (symbolic
// links, DNS, existing directories) are skipped.

import { isAgentError } from "../../errors.ts";
import { findGrant } from "../../grants/matcher.ts";
import { dnsRequests, ResolvedNames } from "../../grants/names.ts";
import {
  absolutePath,
  allowedBy,
  daemonRequests,
  describeRequest,
  type GrantRequest,
  hasTwoPaths,
  httpRequests,
  isFreeDirectory,
  isNetworkCall,
  isSystemCall,
  listenerRequest,
  networkRequests,
  pidRequest,
  pipelineRequests,
  programRequests,
  proxyRequest,
  systemCallRequests,
  tlsRequests,
} from "../../grants/requests.ts";
import { PERMISSION_FLAGS, type Permissions } from "../../permissions.ts";
import type { CapabilityCall } from "./capability-call.ts";

type Values = Readonly<Record<string, unknown>>;

/** Returns undefined if the call is permitted, or else a description of the missing permission. */
export function missingPermission(
  request: CapabilityCall,
  permissions: Permissions,
  values: Values,
  resolved = new ResolvedNames(),
): string | undefined {
  let requests: GrantRequest[];
  try {
    requests = requestsOf(request, permissions, values);
  } catch (error) {
    // No manifest allows a relative path or a malformed URL.
    if (isAgentError(error)) return error.message.replace(/\.$/, "");
    throw error;
  }
  if (requests.length === 0) return undeclared(request, permissions);
  const allows = (needed: GrantRequest): boolean => findGrant(permissions, needed, values) !== undefined;
  const missing = requests.find((needed) => !allows(resolved.byName(needed, allows)));
  if (missing === undefined) return undefined;
  const what =
    permissions[missing.kind] === undefined
      ? `\`permissions\` has no \`${missing.kind}\``
      : `\`permissions.${missing.kind}\` has no line to ${describeRequest(missing).action}`;
  return `${what}. ${allowedBy(missing).replace(/\.$/, "")}`;
}

/**
 * Checks a call that has no pattern to match, such as `record.get`. It needs only the permission with the name of its
 * capability.
 */
function undeclared({ name }: CapabilityCall, permissions: Permissions): string | undefined {
  const [kind = ""] = name.split(".");
  if (Reflect.get(permissions, kind) !== undefined) return undefined;
  const value = PERMISSION_FLAGS.some((flag) => flag === kind) ? "true" : '["..."]';
  return `\`permissions\` has no \`${kind}\`. Allowed by: permissions: { ${kind}: ${value} }`;
}

function member(value: unknown, name: string): unknown {
  return Reflect.get(Object(value), name);
}

function text(value: unknown): string | undefined {
  return value === undefined || value === null ? undefined : String(value);
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

/** Accepts a list of pairs or an object. */
function pairs(value: unknown): [string, string][] {
  const entries: unknown[] = Array.isArray(value) ? value : Object.entries(Object(value));
  return entries.map(texts).map(([name = "", content = ""]) => [name, content]);
}

function optionRequests(options: unknown, values: Values): GrantRequest[] {
  const [user, directory = "/", logFile] = ["user", "directory", "logFile"].map((name) => text(member(options, name)));
  const env = Object.fromEntries(pairs(member(options, "env")));
  const pipeline = member(options, "pipeline");
  const requests = [
    ...programRequests(user === undefined ? { env } : { env, user }),
    ...daemonRequests(text(member(options, "group")), Object(member(options, "limits"))),
    ...pipelineRequests(Array.isArray(pipeline) ? pipeline.map(texts) : []),
  ];
  if (!isFreeDirectory(directory, values)) requests.push({ kind: "read", path: absolutePath(directory) });
  if (logFile !== undefined) requests.push({ kind: "write", path: absolutePath(logFile) });
  return requests;
}

function fileRequests(
  method: string,
  [first, second, third]: readonly unknown[],
  isReadable: (path: string) => boolean,
): GrantRequest[] {
  if (isSystemCall(method)) {
    const users = ["user", "owner"].map((name) => text(member(third ?? second, name)));
    return systemCallRequests(method, texts(hasTwoPaths(method) ? [first, second] : [first].flat()), ...users);
  }

  const path = absolutePath(String(first));
  if (method === "readText" || method === "readBytes") return [{ kind: "read", path }];
  if (method === "list") return [{ kind: "read", path, scope: "content" }];
  if (method === "stat") return [{ kind: "read", path, scope: "visible" }];
  if (method !== "rename") return [{ kind: "write", path }];
  const to = absolutePath(String(second));
  const both = [path, to].map((written): GrantRequest => ({ kind: "write", path: written }));
  // A rename to a readable path would reveal the content, so the source must be readable too.
  return isReadable(to) ? [...both, { kind: "read", path }] : both;
}

function requestsOf({ name, args }: CapabilityCall, permissions: Permissions, values: Values): GrantRequest[] {
  const [first, second, third] = args;
  const port = Number(member(first, "port"));
  const isReadable = (path: string): boolean => findGrant(permissions, { kind: "read", path }, values) !== undefined;

  if (name.startsWith("fs.")) return fileRequests(name.slice("fs.".length), args, isReadable);
  const [capability, method = ""] = name.split(".");
  if (capability === "network" && isNetworkCall(method)) return networkRequests(method, args);
  if (name.startsWith("attributes.")) return [{ kind: "attributes", name: String(first) }];
  switch (name) {
    case "run":
    case "spawn":
    case "daemon.check":
    case "daemon.start": {
      const kind = name.startsWith("daemon.") ? "daemon" : "run";
      return [{ kind, program: String(first), args: texts(second) }, ...optionRequests(third, values)];
    }
    case "shell":
      return [{ kind: "shell", script: String(first) }, ...optionRequests(second, values)];
    case "fetch":
    case "http.request": {
      const socketPath = name === "fetch" ? undefined : text(member(second, "socketPath"));
      const forTls = /^https:/i.test(String(first)) ? tlsRequests(Object(member(second, "tls"))) : [];
      if (socketPath !== undefined) return [{ kind: "unix", path: absolutePath(socketPath) }, ...forTls];
      const serverName = text(member(member(second, "tls"), "serverName"));
      const tls = serverName === undefined ? {} : { serverName };
      const proxy = text(member(second, "proxy"));
      const forProxy = proxy === undefined ? [] : [proxyRequest(proxy)];
      return [...httpRequests(String(first), pairs(member(second, "headers")), tls), ...forProxy, ...forTls];
    }
    case "tcp.connect":
      return [
        { kind: "net", address: String(member(first, "host")), port, protocol: "tcp" },
        ...tlsRequests(Object(member(first, "tls"))),
      ];
    case "dns.lookup":
    case "dns.resolve":
      return dnsRequests(String(first), Object(third).servers);
    case "udp.bind":
      return [{ kind: "net", address: String(member(first, "address")), port, protocol: "udp" }];
    case "udp.resolve":
      return [{ kind: "net", address: String(first), port: Number(second), protocol: "udp" }];
    case "tcp.listen":
      return [{ kind: "listen", address: String(member(first, "address")), port }];
    case "unix.connect":
      return [{ kind: "unix", path: absolutePath(String(first)) }];
    case "daemon.findCopies":
      return [
        ...(first === "" ? [] : [{ kind: "daemon", program: String(first), args: texts(second) } as const]),
        ...(Array.isArray(third) ? third.map(listenerRequest) : []),
        ...optionRequests(args[3], values),
      ];
    case "processes.inspect":
      return [pidRequest(Number(first))];
    case "processes.find": {
      const marker = text(member(first, "marker"));
      return marker === undefined ? [] : [{ kind: "processes", marker }];
    }
    default:
      return [];
  }
}
