// What ACLs demand for each method of the control API. A method without a row does not compile.

import { stepsOfReport } from "../../client/status-of-report.ts";
import { childNamed } from "../../kernel/cib/element.ts";
import type { Privileges } from "../../model/acl/privileges.ts";
import { runInSlices } from "../../os/concurrency.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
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

/** It tells nothing about the CIB. */
const READS_SOMETHING = { allows: (user: Privileges) => user.readsSomething, needs: "a role" };
/** Its texts may quote any part of the CIB, also a former one. */
const READS_ALL = { allows: (user: Privileges) => user.readsAll, needs: "read access to the whole CIB" };
const WRITES_ALL = { allows: (user: Privileges) => user.writesAll, needs: "write access to the whole CIB" };

const OPERATES = "the right to start and stop the resource";

const POLICIES: { readonly [Method in HandledMethod]: Policy<Method> } = {
  status: { ...READS_ALL, otherwise: limitedStatus },
  overview: {
    ...READS_ALL,
    otherwise: async (limited) => await runInSlices(stepsOfReport(await limitedStatus(limited, {}))),
  },
  // Agents ask for it as the users of their services, which have no role.
  membership: { allows: () => true, needs: "nothing" },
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
  // As from a coordinator that does not tell: the status does without it.
  activity: { ...READS_ALL, otherwise: async () => ({}) },
  "cib-history": READS_ALL,
  "cib-document": READS_ALL,
  why: READS_ALL,
  availability: READS_ALL,
  fencing: READS_ALL,
  observations: READS_ALL,
  links: READS_ALL,
  checkup: READS_ALL,
  accounts: READS_ALL,
  "member-list": READS_ALL,
  "plugin-verify": READS_ALL,
  "plugin-drop-ins": READS_ALL,
  "plugin-list": READS_SOMETHING,
  "plugin-describe": READS_SOMETHING,
  "cib-check": {
    allows: (user, { plugins = [] }) => (plugins.length === 0 ? user.readsSomething : user.writesAll),
    needs: `a role, and with plugins ${WRITES_ALL.needs}`,
  },
  "cib-change": { allows: () => false, needs: "write access", otherwise: limitedChange },
  "acl-check": { allows: (user) => user.writesAll, needs: WRITES_ALL.needs, otherwise: checkChange },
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
  // Within the node, a tool reads and writes the CIB directly. After this refusal, it runs in the caller's process, as
  // an ordinary client.
  "cluster-tool": WRITES_ALL,
  backup: WRITES_ALL,
  invite: WRITES_ALL,
  "member-add": WRITES_ALL,
  "member-address": WRITES_ALL,
  "member-replace": WRITES_ALL,
  "member-remove": WRITES_ALL,
  "key-change": WRITES_ALL,
  "remote-invite": WRITES_ALL,
  "remote-revoke": WRITES_ALL,
  "web-tokens": WRITES_ALL,
  "secret-set": WRITES_ALL,
  "secret-get": WRITES_ALL,
  "secret-delete": WRITES_ALL,
  "secret-list": WRITES_ALL,
  "alert-test": WRITES_ALL,
  "plugin-drop-in": WRITES_ALL,
  "plugin-reload": WRITES_ALL,
  "plugin-offer": WRITES_ALL,
  "plugin-prove": WRITES_ALL,
  "plugin-version": WRITES_ALL,
  "plugin-calls": WRITES_ALL,
  "start-override": WRITES_ALL,
  shutdown: WRITES_ALL,
};

/** @throws SystoleError `not-allowed` */
export async function callLimited<Method extends HandledMethod>(
  limited: Limited,
  method: Method,
  params: ApiParams<Method>,
): Promise<ApiResult<Method>> {
  const { allows, needs, otherwise }: Policy<Method> = POLICIES[method];
  if (allows(limited.privileges, params)) return await limited.call(method, params);
  if (otherwise !== undefined) return await otherwise(limited, params);
  throw denial(limited.name, limited.privileges, `make the request "${method}": it needs ${needs}`);
}
