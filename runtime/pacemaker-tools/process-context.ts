// Implements `ToolContext` (context.ts) for a tool that runs as a separate process, rather than inside the node.

import { closeSync, ftruncateSync, openSync, statSync, writeFileSync, writeSync } from "node:fs";
import { hostname } from "node:os";
import { thisUser } from "../client/caller.ts";
import { membershipOf } from "../client/cluster/membership.ts";
import { createSession, queryReport, type Session, sendRequest } from "../client/session.ts";
import { QUERY_TIMEOUT_MS } from "../client/timeouts.ts";
import { readText, TextError } from "../formats/text.ts";
import { agentAuthor } from "../kernel/cib/authors.ts";
import { given } from "../kernel/objects.ts";
import { writeFileAtomic } from "../os/atomic-file.ts";
import { readFileBounded, readStreamBounded } from "../os/bounded-read.ts";
import { errorText, hasCode } from "../os/errors.ts";
import { DEFAULT_SOCKET } from "../os/paths.ts";
import { cibFileOf, requireLocalAccess } from "./cib/environment.ts";
import { fileStore, liveStore } from "./cib-store.ts";
import type { LocalNode, ProcessContext, ToolContext } from "./context.ts";
import { ToolError } from "./exit-codes.ts";

/** Twice the limit of a CIB, which leaves room for indentation and comments. */
const MAX_INPUT_BYTES = 64 * 1024 * 1024;

export interface ToolIo {
  readonly env: ProcessContext["env"];
  readonly stdin: AsyncIterable<Uint8Array>;
  readonly print: (text: string) => void;
  readonly printError: (text: string) => void;
}

/** Connects to the node only when the tool needs it. */
export function processContext(tool: string, io: ToolIo): ToolContext & { close(): Promise<void> } {
  const { env, print, printError } = io;
  const socket = env["SYSTOLE_SOCKET"] || DEFAULT_SOCKET;
  let opened: Promise<Session> | undefined;
  const session = (): Promise<Session> => {
    opened ??= openSession(socket, env);
    return opened;
  };
  const cibFile = cibFileOf(env);
  const files: ProcessContext = { env, cibFile, socket, session, readFile: (path) => readFile(path, io), writeFile };
  return {
    resource: env["OCF_RESOURCE_INSTANCE"] || undefined,
    cib: cibFile === undefined ? liveStore(session, tool, io) : fileStore(cibFile, files),
    print,
    printError,
    localNode: async () => localNode(await session()),
    process: () => files,
    close: async () => (await opened?.catch(() => undefined))?.close(),
  };
}

async function openSession(socket: string, env: ToolIo["env"]): Promise<Session> {
  requireLocalAccess(env);
  // Loaded on demand: work on files does not need the schemas of the control API.
  const { connectApi } = await import("../client/connection.ts");
  const connection = await connectApi(socket);
  const { OCF_RESOURCE_INSTANCE: resource, SUDO_USER: sudoUser } = env;
  if (resource) return createSession(connection, agentAuthor(resource, connection.hello.node));
  return createSession(connection, sudoUser ? `${sudoUser}@${hostname()}` : thisUser());
}

async function localNode(session: Session): Promise<LocalNode> {
  const report = queryReport(session);
  // A user without a role may still ask for the members.
  const membership = await report.then(membershipOf, (error: unknown) => {
    if (!hasCode(error, "not-allowed")) throw error;
    return session.call("membership", {}, { timeoutMs: QUERY_TIMEOUT_MS });
  });

  return {
    ...membership,
    report: () => report,
    pendingAttribute: () => undefined,
    setAttribute: async (target, name, value, dampeningMs, increment) => {
      await sendRequest(session, {
        request: "attribute",
        node: target,
        name,
        value,
        dampeningMs,
        ...given({ increment }),
      });
    },
  };
}

async function readFile(path: string, { stdin }: ToolIo): Promise<string> {
  const source = path === "-" ? "The standard input" : path;
  try {
    const bytes =
      path === "-" ? await readStreamBounded(stdin, MAX_INPUT_BYTES) : readFileBounded(path, MAX_INPUT_BYTES);
    return readText(bytes, MAX_INPUT_BYTES);
  } catch (error) {
    if (error instanceof TextError) throw new ToolError("invalidData", `${source} ${error.message}`);
    throw new ToolError("noInput", `${source} cannot be read: ${errorText(error)}`);
  }
}

/** A CIB holds passwords, so a new file is private. */
function writeFile(path: string, text: string): void {
  try {
    const existing = statSync(path, { throwIfNoEntry: false });
    if (existing === undefined) writeFileAtomic(path, text, { mode: 0o600, concurrent: true });
    else if (existing.isFile()) overwrite(path, Buffer.from(text), existing.size);
    else writeFileSync(path, text);
  } catch (error) {
    throw new ToolError("cannotCreate", `${path} cannot be written: ${errorText(error)}`);
  }
}

/**
 * Overwrites a file in place, because pcs reads its temporary files through a descriptor that it keeps open. The part
 * beyond the old size is written first, so a full disk leaves the file as it was.
 */
function overwrite(path: string, bytes: Buffer, oldSize: number): void {
  const file = openSync(path, "r+");
  const write = (from: number, to: number): void => {
    for (let at = from; at < to; ) at += writeSync(file, bytes, at, to - at, at);
  };
  let size = oldSize;
  try {
    write(oldSize, bytes.length);
    size = bytes.length;
    write(0, Math.min(oldSize, size));
  } finally {
    ftruncateSync(file, size);
    closeSync(file);
  }
}
