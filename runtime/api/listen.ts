// Creates the Unix control socket so that there is no moment at which an unauthorized user could connect.

import { chmodSync, chownSync, lstatSync, mkdirSync, renameSync, rmSync, type Stats, statSync } from "node:fs";
import { connect, type Server } from "node:net";
import { dirname } from "node:path";
import { type ErrorCode, errorText, SystoleError, systemCode } from "../os/errors.ts";
import { setGroupAcl } from "../os/native.ts";
import { DEFAULT_SOCKET } from "../os/paths.ts";
import type { Group } from "../os/system-names.ts";
import { reserveSocket } from "../plugin-host/mod.ts";

/** How long an existing socket may take to accept a connection. */
const PROBE_TIMEOUT_MS = 1_000;

/** Connections that Linux queues while the main thread is busy: the default of `net.core.somaxconn`, which caps it. */
const BACKLOG = 4_096;

const ONLY_OWNER = 0o600;
const OWNER_AND_GROUP = 0o660;
const UMASK_ONLY_OWNER = 0o177;
/** Permission to traverse a directory, but not to list it. */
const TRAVERSE = 0o011;

/**
 * The socket has this suffix until it accepts connections, so that whoever finds it under its real name can connect.
 */
const NEW_SUFFIX = ".new";

/**
 * Opens the socket for its owner and the members of `groups`. `warn` reports anything that still keeps them out.
 * Returns a function that replaces the groups.
 * @throws SystoleError `already-running` (another process listens there), `socket-path`, `directory-permission`,
 * `disk-full`.
 */
export async function listenForGroups(
  groups: readonly Group[],
  at: { readonly server: Server; readonly path: string; readonly warn: (text: string) => void },
): Promise<(groups: readonly Group[]) => void> {
  // Keeps plugins from connecting to it, whatever their permissions.
  reserveSocket(at.path);
  await removeStaleSocket(at.path);

  let isOwnDirectory = false;
  const open = (path: string, wanted: readonly Group[]): void => {
    if (wanted.length === 0) return;
    share(path, wanted, at.warn);
    allowTraversal(dirname(at.path), isOwnDirectory, at.warn);
  };
  await listen(at.server, at.path, (temporary, isOwn) => {
    isOwnDirectory = isOwn;
    open(temporary, groups);
  });
  return (wanted) => open(at.path, wanted);
}

/** Opens the socket to the groups. A file has only one group, so the others go into its ACL. */
function share(path: string, [first, ...others]: readonly Group[], warn: (text: string) => void): void {
  if (first === undefined) return;
  try {
    chownSync(path, -1, first.id);
    chmodSync(path, OWNER_AND_GROUP);
  } catch (error) {
    warn(
      `Members of the group ${first.name} cannot use this node, because it may not give them its control socket (${errorText(error)}). Run the node as root.`,
    );
    return;
  }
  if (others.length === 0) return;
  const ids = others.map(({ id }) => id);
  if (setGroupAcl(path, ids) === 0) return;
  const names = others.map(({ name }) => name).join(", ");
  warn(
    `The file system of the control socket has no ACLs, so members of ${names} can use this node only if they are in the group ${first.name}, too.`,
  );
}

/**
 * Lets all users traverse the socket's directory, but not list it. Only the default directory, and one that the node
 * has just created (`isOwn`), are changed. Any other gets a warning.
 */
function allowTraversal(directory: string, isOwn: boolean, warn: (text: string) => void): void {
  const mode = statSync(directory).mode & 0o7777;
  if ((mode & TRAVERSE) === TRAVERSE) return;
  if (isOwn || directory === dirname(DEFAULT_SOCKET)) chmodSync(directory, mode | TRAVERSE);
  else
    warn(
      `Groups that may use this node cannot reach its control socket: the directory ${directory} is accessible only to its owner. Run "chmod a+x ${directory}", or set "socket" to another path.`,
    );
}

/** `listen` binds before it returns, so setting the umask around it leaves no window for other users to connect. */
function listen(
  server: Server,
  path: string,
  share: (temporary: string, isOwnDirectory: boolean) => void,
): Promise<void> {
  const temporary = path + NEW_SUFFIX;
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => reject(cannotListen(path, error));
    server.once("error", fail);
    server.once("listening", () => {
      try {
        chmodSync(temporary, ONLY_OWNER);
        share(temporary, isOwnDirectory);
        renameSync(temporary, path);
        resolve();
      } catch (error) {
        server.close();
        fail(error);
      }
    });

    let before: number | undefined;
    let isOwnDirectory = false;
    try {
      isOwnDirectory = mkdirSync(dirname(path), { recursive: true, mode: 0o700 }) !== undefined;
      rmSync(temporary, { force: true });
      before = process.umask(UMASK_ONLY_OWNER);
      server.listen({ path: temporary, backlog: BACKLOG });
    } catch (error) {
      fail(error);
    } finally {
      if (before !== undefined) process.umask(before);
    }
  });
}

function cannotListen(path: string, error: unknown): SystoleError {
  const causes: Readonly<Record<string, ErrorCode>> = {
    EACCES: "directory-permission",
    EPERM: "directory-permission",
    ENOSPC: "disk-full",
    EROFS: "disk-read-only",
    EADDRINUSE: "already-running",
  };
  const text = `The control socket ${path} cannot be opened, so the node does not start (${errorText(error)}). Set "socket" to a path that this user may create.`;
  return new SystoleError(causes[systemCode(error)] ?? "socket-path", text);
}

/** Removes the socket of a node that died. */
async function removeStaleSocket(path: string): Promise<void> {
  let stat: Stats | undefined;
  try {
    stat = lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    throw cannotListen(path, error);
  }
  if (stat === undefined) return;
  if (!stat.isSocket()) {
    throw new SystoleError(
      "socket-path",
      `${path} exists and is not a socket, so the node does not start. Remove it, or set "socket" to another path.`,
    );
  }
  if (await hasListener(path)) {
    throw new SystoleError(
      "already-running",
      `Another process listens on the control socket ${path}, so the node does not start. Stop it, or set "socket" to another path.`,
    );
  }
  rmSync(path, { force: true });
}

function hasListener(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const finish = (result: boolean): void => {
      clearTimeout(timer);
      probe.destroy();
      resolve(result);
    };
    const probe = connect({ path });
    // A process that does not accept in time is stopped or hung, but still owns the socket.
    const timer = setTimeout(() => finish(true), PROBE_TIMEOUT_MS);
    probe.once("connect", () => finish(true));
    probe.once("error", (error) => finish(systemCode(error) !== "ECONNREFUSED"));
  });
}
