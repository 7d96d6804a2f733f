// Lets an exported agent carry koffi's binary in its script, and load it. The system loads a library only from a file,
// so each run writes one and unlinks it at once.

import { randomUUID } from "node:crypto";
import { closeSync, openSync, readFileSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { AgentError, type Permissions } from "../../sdk/mod.ts";
import { errorText } from "../os/errors.ts";
import { nativeModuleFile, useNativeModule } from "../os/native-module.ts";

export interface EmbeddedNative {
  /** `process.arch` of the machine that has exported the agent. */
  readonly arch: string;
  /** In base64. */
  readonly binary: string;
}

let descriptor: number | undefined;

/**
 * A pattern for a system call begins with a word, as in `status /srv`. A daemon needs native calls too, for its token
 * and to find its ports, and so does `ctx.network`.
 */
function makesSystemCalls({ daemon, network, read = [], write = [] }: Permissions): boolean {
  return (daemon ?? network) !== undefined || [...read, ...write].some((pattern) => /^\w+ /.test(pattern));
}

/**
 * Undefined for a plugin that needs no native module. Its export then runs on every architecture.
 * @throws SystoleError `native-module`
 */
export function nativeFor(permissions: Permissions): EmbeddedNative | undefined {
  if (!makesSystemCalls(permissions)) return undefined;
  return { arch: process.arch, binary: readFileSync(nativeModuleFile(), "base64") };
}

function loadIn(directory: string, binary: Buffer): number {
  const path = join(directory, `.systole-${randomUUID()}`);
  const file = openSync(path, "wx+", 0o600);
  try {
    unlinkSync(path);
    writeFileSync(file, binary);
    useNativeModule(file);
    return file;
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

/** Throws AgentError: `not-installed` on another architecture. */
export function loadEmbeddedNative({ arch, binary }: EmbeddedNative): void {
  if (arch !== process.arch) {
    const text = `This agent was exported on ${arch}, and this machine is ${process.arch}. Export it again on ${process.arch}.`;
    throw new AgentError("not-installed", text);
  }

  // Each of these may be full, read-only or mounted with noexec. That must not fail a stop.
  const directories = ["/dev/shm", tmpdir(), dirname(process.argv[1] ?? "/")];
  const bytes = Buffer.from(binary, "base64");
  const problems: string[] = [];
  for (const directory of directories) {
    try {
      descriptor = loadIn(directory, bytes);
      return;
    } catch (error) {
      problems.push(`${directory}: ${errorText(error)}`);
    }
  }

  const advice =
    "It needs one of these directories to be writable and not noexec, and the kind of C library with which it was exported.";
  throw new AgentError("generic", `This agent cannot load its native module. ${advice} (${problems.join("; ")})`);
}

/** The open file of the binary, for the file helper. Undefined if none was loaded. */
export function nativeDescriptor(): number | undefined {
  return descriptor;
}
