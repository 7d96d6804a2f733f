// Authorization on the control socket. SO_PEERCRED identifies the caller, and its Unix groups decide its role.
// Root and the node's own user may do everything.

import type { Socket } from "node:net";
import { hostname } from "node:os";
import { thisUser } from "../client/caller.ts";
import { SystoleError } from "../os/errors.ts";
import { type PeerCredentials, socketPeer } from "../os/native.ts";
import { markOf } from "../os/processes/marks.ts";
import { findUserName, type Group, type User } from "../os/system-names.ts";
import type { MethodAccess, Role } from "../protocol/control/method.ts";
import { validateParams } from "../protocol/control/request-line.ts";
import { API, type ApiMethod } from "../protocol/control/schema.ts";

/**
 * The group of each role, if that group exists. `booth` is the user of the ticket manager booth. It may read, and call
 * crm_ticket (booth-access.ts).
 */
export type Access = { readonly [Name in Role]?: Group } & { readonly booth?: User };

export interface Caller {
  readonly role: Role;
  readonly uid: number;
  /** `ann@n1` */
  readonly user: string;
  /** An administrator who has made the connection read-only, but still gets the output that failures quote. */
  readonly seesOutput?: boolean;
  /** Such an administrator also gets command lines and environments, unless ACLs withhold secrets. */
  readonly seesCommandLines?: boolean;
  /** Whether the client has closed its end of the connection. */
  readonly isGone?: () => boolean;
}

/** The user of this process. */
export const OWNER: Caller = { role: "change", uid: process.getuid?.() ?? 0, user: thisUser() };

/** The same caller as read-only, so that handlers redact their responses. */
export function withoutSecrets(caller: Caller): Caller {
  const seesOutput = caller.role === "change" || caller.seesOutput === true;
  return { ...caller, role: "readOnly", seesOutput, seesCommandLines: false };
}

export function isOwnerOnly(access: Access): boolean {
  return access.readOnly === undefined && access.change === undefined && access.booth === undefined;
}

/** The groups whose members can open the socket. Each caller still needs a role. */
export function socketGroups({ readOnly, change, booth }: Access): Group[] {
  const groups = [readOnly, change, booth?.group].filter((group) => group !== undefined);
  return groups.filter(({ id }, at) => groups.findIndex((group) => group.id === id) === at);
}

/**
 * A class of clients that share connection slots and CPU time. It decides no permission. `agents`: any process that a
 * node has started, including services.
 */
export type Pool = "agents" | "operators" | "booth" | "readers";

/** What is known of a client as soon as it connects. */
export interface Peer {
  readonly pool: Pool;
  /**
   * Whose share of the connections it takes: the user for a read-only client, and otherwise the process, because all
   * agents run as root.
   */
  readonly owner: number;
  readonly caller: Promise<Caller> | Caller;
  readonly groupIds: readonly number[];
}

/** Identifies the caller. Undefined if the user has no role or cannot be identified. */
export function identifyPeer(socket: Socket, access: Access): Peer | undefined {
  const peer = peerCredentials(socket);
  // Without credentials, accept the caller only if the socket's file mode has kept out everyone but the owner.
  if (peer === undefined)
    return isOwnerOnly(access) ? { pool: "operators", owner: 0, caller: OWNER, groupIds: [] } : undefined;
  const { uid, pid, groups: groupIds } = peer;
  const role = roleOf(peer, access);
  if (role === undefined) return undefined;

  const caller =
    uid === OWNER.uid ? OWNER : cachedUserName(uid).then((name) => ({ role, uid, user: `${name}@${hostname()}` }));
  if (role === "readOnly")
    return { pool: uid === access.booth?.uid ? "booth" : "readers", owner: uid, caller, groupIds };
  // A process has a mark if a node has started it (os/processes/marks.ts).
  return { pool: markOf(pid) === undefined ? "operators" : "agents", owner: pid, caller, groupIds };
}

/** The credentials of the connected process, if the system provides them. */
function peerCredentials(socket: Socket): PeerCredentials | undefined {
  const handle: unknown = Reflect.get(socket, "_handle");
  const descriptor: unknown = typeof handle === "object" && handle !== null ? Reflect.get(handle, "fd") : undefined;
  return typeof descriptor === "number" && descriptor >= 0 ? socketPeer(descriptor) : undefined;
}

function roleOf({ uid, groups }: PeerCredentials, { readOnly, change, booth }: Access): Role | undefined {
  const isIn = (group: Group | undefined): boolean => group !== undefined && groups.includes(group.id);
  if (uid === 0 || uid === OWNER.uid || isIn(change)) return "change";
  return isIn(readOnly) || uid === booth?.uid ? "readOnly" : undefined;
}

/** User names rarely change, and a monitoring client connects every second. */
const NAME_CACHE_MS = 60_000;
const MAX_CACHED_NAMES = 1_000;
const names = new Map<number, { readonly name: Promise<string>; readonly sinceMs: number }>();

function cachedUserName(uid: number): Promise<string> {
  const nowMs = performance.now();
  const known = names.get(uid);
  if (known !== undefined && nowMs - known.sinceMs < NAME_CACHE_MS) return known.name;
  if (names.size >= MAX_CACHED_NAMES) names.clear();
  const name = findUserName(uid);
  names.set(uid, { name, sinceMs: nowMs });
  return name;
}

/**
 * Whether this is a call of crm_ticket with `quick`, which forbids the node to start a process for it. Such a call runs
 * within the node or not at all, so it can touch only tickets.
 */
function isQuickTicketCall(method: ApiMethod, params: unknown): boolean {
  if (method !== "cluster-tool") return false;
  const { name, quick } = validateParams(method, params);
  return name === "crm_ticket" && quick === true;
}

/** @throws SystoleError `not-allowed` */
export function authorize({ role, uid, user }: Caller, method: ApiMethod, params: unknown, access: Access): void {
  const { change, booth } = access;
  const { role: neededRole, reveals }: MethodAccess = API[method].access;
  if (role === "change" || neededRole === "readOnly") return;
  if (uid === booth?.uid && isQuickTicketCall(method, params)) return;

  const [name = ""] = user.split("@");
  const what = reveals === undefined ? "changes something" : `would show ${reveals}`;
  const next =
    change === undefined
      ? "Run it as root."
      : `This needs the group ${change.name}: have an administrator run "usermod -aG ${change.name} ${name}", and log in again.`;
  throw new SystoleError(
    "not-allowed",
    `${user} has read-only access to this cluster, and this command ${what}. ${next}`,
  );
}
