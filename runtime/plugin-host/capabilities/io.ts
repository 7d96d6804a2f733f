// Assembles the file, process and socket capabilities of one call.

import type { Dns } from "../../../sdk/grants/names.ts";
import type { FileReader, FileWriter, Http, Spawn, TcpClient, TcpServer, UnixClient } from "../../../sdk/mod.ts";
import type { Shell } from "../../../sdk/shell.ts";
import { noteFailedCall } from "../../os/shortages.ts";
import { CallScope } from "./call-scope.ts";
import type { Guard } from "./cluster.ts";
import { grantedFiles } from "./files/files.ts";
import { grantedSystemCalls } from "./files/system-calls.ts";
import type { InstanceLimits } from "./limits.ts";
import type { CallGrants } from "./network/address-cache.ts";
import { grantedTcp, grantedUnix } from "./network/tcp.ts";
import { grantedPrograms, type ProgramDeps } from "./programs.ts";

/** The I/O capabilities of a call. All exist whatever the manifest declares, and each checks the grants. */
export interface HostIo {
  readonly fs: FileReader & FileWriter;
  readonly spawn: Spawn;
  readonly shell: Shell;
  readonly http: Http;
  readonly tcp: TcpClient & TcpServer;
  readonly unix: UnixClient;
  readonly dns: Dns;
}

/**
 * A guard that revokes a capability when the signal fires: it then neither starts nor returns a result. It also notes a
 * shortage, because the plugin may catch the error.
 */
export function abortGuard(signal: AbortSignal): Guard {
  return (perform) =>
    async (...args) => {
      signal.throwIfAborted();
      try {
        const result = await perform(...args);
        signal.throwIfAborted();
        return result;
      } catch (error) {
        noteFailedCall(error);
        throw error;
      }
    };
}

export function guardedIo({ fs, spawn, shell, http, tcp, unix, dns }: HostIo, guard: Guard): HostIo {
  return {
    fs: {
      readText: guard(fs.readText),
      readBytes: guard(fs.readBytes),
      list: guard(fs.list),
      stat: guard(fs.stat),
      writeText: guard(fs.writeText),
      writeBytes: guard(fs.writeBytes),
      remove: guard(fs.remove),
      makeDirectory: guard(fs.makeDirectory),
      removeDirectory: guard(fs.removeDirectory),
      rename: guard(fs.rename),
      chmod: guard(fs.chmod),
      chown: guard(fs.chown),
      removeExisting: guard(fs.removeExisting),
      status: guard(fs.status),
      freeBytes: guard(fs.freeBytes),
      canAccess: guard(fs.canAccess),
      realPath: guard(fs.realPath),
      listNames: guard(fs.listNames),
      treeSize: guard(fs.treeSize),
      readRange: guard(fs.readRange),
      flush: guard(fs.flush),
      probeWrites: guard(fs.probeWrites),
      createFile: guard(fs.createFile),
      overwrite: guard(fs.overwrite),
      createDirectory: guard(fs.createDirectory),
      changeMode: guard(fs.changeMode),
      unlink: guard(fs.unlink),
      removeEmptyDirectory: guard(fs.removeEmptyDirectory),
      removeTree: guard(fs.removeTree),
      move: guard(fs.move),
      hardLink: guard(fs.hardLink),
      symbolicLink: guard(fs.symbolicLink),
      copyFile: guard(fs.copyFile),
      copyTree: guard(fs.copyTree),
    },
    spawn: guard(spawn),
    shell: guard(shell),
    http: { request: guard(http.request) },
    tcp: { connect: guard(tcp.connect), listen: guard(tcp.listen) },
    unix: { connect: guard(unix.connect) },
    dns: { lookup: guard(dns.lookup), resolve: guard(dns.resolve) },
  };
}

export function grantedIo(
  parts: ProgramDeps & { readonly limits: InstanceLimits; readonly grants: CallGrants },
  signal: AbortSignal,
): HostIo {
  const { grants } = parts;
  const scope = new CallScope(signal, parts.limits);
  const { spawn, shell } = grantedPrograms(parts, scope);
  // Loaded lazily, to keep the HTTP client out of memory where no plugin uses it.
  const http: Http = {
    request: async (url, options) =>
      (await import("./network/http-request.ts")).requestHttp(grants, scope, url, options),
  };
  const tcp = grantedTcp(grants, scope);
  const unix = grantedUnix(grants, scope);

  let client: Promise<Dns> | undefined;
  const loadDns = () => (client ??= import("./network/dns.ts").then(({ grantedDns }) => grantedDns(grants, scope)));
  const dns: Dns = {
    lookup: async (...args) => (await loadDns()).lookup(...args),
    resolve: async (...args) => (await loadDns()).resolve(...args),
  };
  const fs = { ...grantedFiles(grants), ...grantedSystemCalls(grants, signal) };
  return guardedIo({ fs, spawn, shell, http, tcp, unix, dns }, abortGuard(signal));
}
