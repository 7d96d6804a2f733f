// Enforces ACLs. Every request and every event passes here, after the groups of the socket have allowed it (access.ts).

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { Privileges } from "../../model/acl/privileges.ts";
import { type AclUser, isExempt, METRICS_USER, rulesOf } from "../../model/acl/rules.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { configSection } from "../../model/cib/sections.ts";
import { findGroupIds, findGroupNames } from "../../os/system-names.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import { type Caller, OWNER } from "../access.ts";
import type { Call, HandledMethod } from "./limited.ts";

/** The user of the web console's service, which checks the tokens and acts as their holders. */
const CONSOLE_USER = "systole-web";
/** Groups rarely change, and a lookup starts a process. */
const GROUP_CACHE_MS = 60_000;
const MAX_CACHED_USERS = 1_000;

/** Who is behind a connection. */
export interface Identity {
  readonly caller: Caller;
  readonly groupIds: readonly number[];
  /** The user whose ACLs the connection has asked for with `act-as`, such as the holder of a console token. */
  readonly actsAs: string | undefined;
}

type Groups = Omit<AclUser, "name">;

export class AclGate {
  readonly #host: { readonly cib: Element };
  readonly #groups = new Map<string, { readonly groups: Promise<Groups>; readonly sinceMs: number }>();
  readonly #privileges = new WeakMap<Element, Map<string, Privileges>>();
  /** All events await the same two promises, so that they keep their order. */
  #views: Promise<typeof import("./views.ts")> | undefined;
  #model: Promise<typeof import("../../model/acl/privileges.ts")> | undefined;

  constructor(host: { readonly cib: Element }) {
    this.#host = host;
  }

  /** Whether ACLs apply to the connection. If not, no other method needs to be called. */
  appliesTo({ caller, actsAs }: Identity): boolean {
    if (isPrivileged(caller) && (actsAs === undefined || isExempt(actsAs))) return false;
    return isEnforced(this.#host.cib);
  }

  /** @throws SystoleError `not-allowed` */
  async call<Method extends HandledMethod>(
    identity: Identity,
    method: Method,
    params: ApiParams<Method>,
    call: Call,
  ): Promise<ApiResult<Method>> {
    // The console needs no role to read the tokens that it checks.
    const isTokenCheck = method === "web-tokens" && identity.actsAs === undefined;
    if (isTokenCheck && nameOf(identity.caller) === CONSOLE_USER) return await call(method, params);

    const user = await this.#userOf(identity);
    if (user === undefined) return await call(method, params);

    // Loaded on demand, because most clusters have no limited user.
    const { callLimited } = await import("./policy.ts");
    const privileges = await this.#privilegesOf(user);
    // `true` redacts the response.
    const limited: Call = privileges.readsSecrets ? call : (name, checked) => call(name, checked, true);
    return await callLimited({ name: user.name, privileges, call: limited }, method, params);
  }

  async shows(identity: Identity, event: ClusterEvent): Promise<boolean> {
    const user = await this.#userOf(identity);
    if (user === undefined) return true;

    this.#views ??= import("./views.ts");
    const { showsEvent } = await this.#views;
    return showsEvent(await this.#privilegesOf(user), event);
  }

  /**
   * The user whose ACLs apply, or undefined if the connection is exempt. `act-as` takes effect only for the console,
   * and for a caller who may do everything.
   */
  async #userOf({ caller, groupIds, actsAs }: Identity): Promise<AclUser | undefined> {
    const name = nameOf(caller);
    // The caller's own rights apply, unless the caller may act as another user.
    if (actsAs === undefined || !(isPrivileged(caller) || name === CONSOLE_USER)) {
      const own = { name, ...(await this.#groupsOf(groupIds.join(), async () => groupIds)) };
      if (actsAs === undefined || !(await this.#privilegesOf(own)).writesAll) return own;
    }
    if (isExempt(actsAs)) return undefined;
    return { name: actsAs, ...(await this.#groupsOf(`of ${actsAs}`, () => findGroupIds(actsAs))) };
  }

  /** The names of a user's groups, cached under `key`. They are not looked up if no ACL names a group. */
  async #groupsOf(key: string, findIds: () => Promise<readonly number[] | undefined>): Promise<Groups> {
    if (childNamed(configSection(this.#host.cib, "acls"), "acl_group") === undefined)
      return { groups: [], hasUnknownGroups: true };

    const known = this.#groups.get(key);
    if (known !== undefined && performance.now() - known.sinceMs < GROUP_CACHE_MS) return await known.groups;
    if (this.#groups.size >= MAX_CACHED_USERS) this.#groups.clear();

    const groups = findIds().then(async (ids): Promise<Groups> => {
      const names = await findGroupNames(ids ?? []);
      const found = names.filter((name) => name !== undefined);
      return { groups: found, hasUnknownGroups: ids === undefined || found.length < names.length };
    });
    this.#groups.set(key, { groups, sinceMs: performance.now() });
    return await groups;
  }

  async #privilegesOf(user: AclUser): Promise<Privileges> {
    this.#model ??= import("../../model/acl/privileges.ts");
    const { Privileges } = await this.#model;

    const { cib } = this.#host;
    const byUser = this.#privileges.get(cib) ?? new Map<string, Privileges>();
    this.#privileges.set(cib, byUser);

    const key = JSON.stringify(user);
    // A user whose name is unknown gets no rights, because the denials for that user could not be found.
    const privileges = byUser.get(key) ?? new Privileges(cib, /^uid \d+$/.test(user.name) ? [] : rulesOf(cib, user));
    byUser.set(key, privileges);
    return privileges;
  }
}

/** The metrics have no authentication, so an administrator decides by a role whether anybody may read them. */
export async function allowsMetrics(cib: Element): Promise<boolean> {
  if (!isEnforced(cib)) return true;

  const { Privileges } = await import("../../model/acl/privileges.ts");
  return new Privileges(cib, rulesOf(cib, { name: METRICS_USER, groups: [] })).readsAll;
}

function isEnforced(cib: Element): boolean {
  return propertiesOf(cib, momentNow()).aclsEnforced;
}

function nameOf({ user }: Caller): string {
  return user.slice(0, user.lastIndexOf("@"));
}

/** Root, the node's own user, and the users whom Pacemaker exempts from ACLs. */
function isPrivileged(caller: Caller): boolean {
  return caller.uid === 0 || caller.uid === OWNER.uid || isExempt(nameOf(caller));
}
