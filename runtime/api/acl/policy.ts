// Enforces the `acl` rule of each method of the control API. A method whose rule is `custom` must have a policy here,
// or the code does not compile.
//
// A limited user is one to whom ACLs apply (limited.ts). docs/reference/acl-rules.md lists what each request needs.

import { assert } from "../../kernel/assert.ts";
import { childNamed } from "../../kernel/cib/element.ts";
import type { Privileges } from "../../model/acl/privileges.ts";
import type { MethodAccess } from "../../protocol/control/method.ts";
import { API, type ApiParams, type ApiResult } from "../../protocol/control/schema.ts";
import { checkChange, limitedChange } from "./change.ts";
import { denial, type HandledMethod, type Limited } from "./limited.ts";
import { limitedStatus, showsEvent } from "./views.ts";

interface Policy<Method extends HandledMethod> {
  /** Whether the request runs as it is. */
  readonly allows: (privileges: Privileges, params: ApiParams<Method>) => boolean;
  /** Follows "it needs" in the refusal. */
  readonly needs: string;
  /** Answers in place of the refusal. */
  readonly otherwise?: (limited: Limited, params: ApiParams<Method>) => Promise<ApiResult<Method>>;
}

const READS_ALL = { allows: (user: Privileges) => user.readsAll, needs: "read access to the whole CIB" };
const WRITES_ALL = { allows: (user: Privileges) => user.writesAll, needs: "write access to the whole CIB" };

const COMMON_POLICIES = {
  none: { allows: () => true, needs: "nothing" },
  "reads-something": { allows: (user: Privileges) => user.readsSomething, needs: "a role" },
  "reads-all": READS_ALL,
  "writes-all": WRITES_ALL,
};

type CustomMethod = {
  [Method in HandledMethod]: (typeof API)[Method]["access"]["acl"] extends "custom" ? Method : never;
}[HandledMethod];

const OPERATES = "the right to start and stop the resource";

const CUSTOM_POLICIES: { readonly [Method in CustomMethod]: Policy<Method> } = {
  status: { ...READS_ALL, otherwise: limitedStatus },
  overview: { ...READS_ALL, otherwise: async (limited) => (await limitedStatus(limited, {})).overview },
  "cib-query": {
    ...READS_ALL,
    otherwise: async ({ privileges, name, call }, { section }) => {
      const { version, element } = await call("cib-query", {});
      const view = privileges.markedView(element);
      const shown = section === undefined ? view : childNamed(view, section);
      if (shown === undefined || !privileges.readsSomething)
        throw denial(name, privileges, `read the ${section ?? "CIB"}`);
      return { version, element: shown };
    },
  },
  events: {
    ...READS_ALL,
    otherwise: async ({ privileges, name, call }, query) => {
      if (!privileges.readsMembership) throw denial(name, privileges, "read events");
      const { events, silent } = await call("events", query);
      return { events: events.filter((event) => showsEvent(privileges, event)), silent };
    },
  },
  // An empty result is also what a silent coordinator gives, so clients can do without it.
  activity: { ...READS_ALL, otherwise: async () => ({}) },
  "cib-check": {
    allows: (user, { plugins = [] }) => (plugins.length === 0 ? user.readsSomething : user.writesAll),
    needs: `a role, and with plugins ${WRITES_ALL.needs}`,
  },
  // Never runs as it is: change.ts judges each edit.
  "cib-change": { allows: () => false, needs: "write access", otherwise: limitedChange },
  "acl-check": { ...WRITES_ALL, otherwise: checkChange },
  request: {
    allows: (user, { request }) => {
      if (request.request === "attribute") return user.writesStatus;
      if (request.request !== "cleanup" || request.release) return user.writesAll;
      return user.writesStatus || (request.resource !== undefined && user.operates(request.resource));
    },
    needs: `write access to the status for an attribute, ${OPERATES} for a cleanup, and otherwise ${WRITES_ALL.needs}`,
  },
  "agent-request": {
    allows: (user, { resource, call }) => (call.verb === "action" ? user.defines(resource) : user.operates(resource)),
    needs: `write access to the whole resource for an action, and otherwise ${OPERATES}`,
  },
  "resource-output": {
    allows: (user, { resources }) => user.writesAll || resources.every((resource) => user.operates(resource)),
    needs: OPERATES,
  },
};

/**
 * Runs a request of a limited user if the method's policy allows it. Otherwise gives the policy's reduced answer, or
 * refuses.
 * @throws SystoleError `not-allowed`
 */
export async function callLimited<Method extends HandledMethod>(
  limited: Limited,
  method: Method,
  params: ApiParams<Method>,
): Promise<ApiResult<Method>> {
  const { acl }: MethodAccess = API[method].access;
  const custom: { readonly [Name in HandledMethod]?: Policy<Name> } = CUSTOM_POLICIES;
  const policy: Policy<Method> | undefined = acl === "custom" ? custom[method] : COMMON_POLICIES[acl];
  assert(policy !== undefined, `${method} has no ACL policy`);

  const { allows, needs, otherwise } = policy;
  if (allows(limited.privileges, params)) return await limited.call(method, params);
  if (otherwise !== undefined) return await otherwise(limited, params);
  throw denial(limited.name, limited.privileges, `make the request "${method}": it needs ${needs}`);
}
