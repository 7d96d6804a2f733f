// Mock of vCenter, after the reference of the vSphere Automation API: /api, and the older /rest.

import type { FetchResult } from "systole/sdk";
import type { ReceivedRequest } from "systole/sdk/testing";
import { Outlets } from "systole/testing";

export const VCENTER_USER = { username: "fencing@vsphere.local", password: "pass:word&1" };

type Answer = Partial<FetchResult>;
/** A result, or an error by its type. */
type Outcome = { readonly value?: unknown; readonly error?: keyof typeof STATUSES };

const STATUSES = {
  already_in_desired_state: 400,
  resource_busy: 400,
  resource_inaccessible: 400,
  unable_to_allocate_resource: 400,
  invalid_argument: 400,
  unauthenticated: 401,
  unauthorized: 403,
  not_found: 404,
  service_unavailable: 503,
};

export interface Machine {
  readonly vm: string;
  /** Its outlet keeps the first name. */
  readonly outlet: string;
  name: string;
  host: string;
  isSuspended?: boolean;
  /** Its files cannot be read. */
  isInaccessible?: boolean;
}

export class FakeVcenter {
  readonly outlets: Outlets;
  readonly machines: readonly Machine[];
  /** The connection state of each host. */
  readonly hosts = new Map<string, string>();
  /** The remaining requests of each open session. */
  readonly sessions = new Map<string, number>();
  /** Machines that were started from their saved memory. */
  readonly resumed: string[] = [];
  /** Before 7.0 Update 2. */
  hasOnlyRest = false;
  listLimit = 4_000;
  sessionUses = Number.POSITIVE_INFINITY;
  /** Errors for the next switches. */
  readonly switchErrors: (keyof typeof STATUSES)[] = [];
  logins = 0;

  constructor(names: readonly string[]) {
    this.outlets = new Outlets(names);
    this.machines = names.map((name, at) => ({ vm: `vm-${41 + at}`, outlet: name, name, host: `host-${11 + at}` }));
    for (const { host } of this.machines) this.hosts.set(host, "CONNECTED");
  }

  readonly respond = (request: ReceivedRequest): Answer => {
    const isRest = request.url.pathname.startsWith("/rest/");
    if (!isRest && this.hasOnlyRest) return { status: 404, text: "<html>Not found</html>" };

    const { value, error } = this.#route(request, isRest);
    if (error !== undefined) {
      const messages = [{ id: "mock", default_message: `Failed: ${error.replaceAll("_", " ")}.`, args: [] }];
      const rest = { type: `com.vmware.vapi.std.errors.${error}`, value: { messages } };
      const body = isRest ? rest : { error_type: error.toUpperCase(), messages };
      return { status: STATUSES[error], text: JSON.stringify(body) };
    }
    if (value === undefined) return { status: isRest ? 200 : 204 };
    return {
      status: !isRest && request.method === "POST" ? 201 : 200,
      text: JSON.stringify(isRest ? { value } : value),
    };
  };

  #route({ method, url, headers }: ReceivedRequest, isRest: boolean): Outcome {
    const path = url.pathname.replace(/^\/\w+/, "");
    const isSession = path === (isRest ? "/com/vmware/cis/session" : "/session");
    if (isSession && method === "POST") return this.#logIn(headers["authorization"]);

    const id =
      headers["vmware-api-session-id"] ?? /vmware-api-session-id=(\w+)/.exec(headers["cookie"] ?? "")?.[1] ?? "";
    const usesLeft = this.sessions.get(id) ?? 0;
    if (usesLeft <= 1 || isSession) this.sessions.delete(id);
    else this.sessions.set(id, usesLeft - 1);
    if (usesLeft === 0) return { error: "unauthenticated" };
    if (isSession) return {};

    const query = [...url.searchParams].filter(([name]) => name !== "action");
    if (query.some(([name]) => name.startsWith("filter.") !== isRest)) return { error: "invalid_argument" };
    const passes = (filter: string, value: string): boolean => {
      const wanted = query.filter(([name]) => name.replace(/^filter\.|\.\d+$/g, "") === filter);
      return wanted.length === 0 || wanted.some(([, one]) => one === value);
    };

    if (path === "/vcenter/host") {
      const hosts = [...this.hosts].filter(([, state]) => passes("connection_states", state));
      return { value: hosts.map(([host, state]) => ({ host, name: host, connection_state: state })) };
    }
    if (path === "/vcenter/vm") {
      const found = this.machines.filter(
        (one) => passes("names", one.name) && passes("vms", one.vm) && passes("hosts", one.host),
      );
      if (found.length > this.listLimit) return { error: "unable_to_allocate_resource" };
      return { value: found.map((one) => ({ vm: one.vm, name: one.name, power_state: this.#stateOf(one) })) };
    }

    const [, vm, verb] = /^\/vcenter\/vm\/([\w-]+)\/power(?:\/(\w+))?$/.exec(path) ?? [];
    const machine = this.machines.find((one) => one.vm === vm);
    if (machine === undefined) return { error: "not_found" };
    if (method === "POST") return this.#switch(machine, (isRest ? verb : url.searchParams.get("action")) ?? "");
    return machine.isInaccessible ? { error: "resource_inaccessible" } : { value: { state: this.#stateOf(machine) } };
  }

  #logIn(authorization: string | undefined): Outcome {
    this.logins += 1;
    const expected = Buffer.from(`${VCENTER_USER.username}:${VCENTER_USER.password}`).toString("base64");
    if (authorization !== `Basic ${expected}`) return { error: "unauthenticated" };
    const id = `b00db39f${this.logins}`;
    this.sessions.set(id, this.sessionUses);
    return { value: id };
  }

  /** The worst case: what vCenter cannot see, it remembers as off. */
  #stateOf({ outlet, host, isSuspended, isInaccessible }: Machine): string {
    if (this.hosts.get(host) !== "CONNECTED" || isInaccessible) return "POWERED_OFF";
    if (isSuspended) return "SUSPENDED";
    return this.outlets.reportedPower(outlet) === "on" ? "POWERED_ON" : "POWERED_OFF";
  }

  #switch(machine: Machine, action: string): Outcome {
    const error = this.switchErrors.shift();
    if (error !== undefined) return { error };
    if (action !== "start" && action !== "stop") return { error: "invalid_argument" };
    if (this.#stateOf(machine) === (action === "start" ? "POWERED_ON" : "POWERED_OFF"))
      return { error: "already_in_desired_state" };

    if (action === "start" && machine.isSuspended) this.resumed.push(machine.name);
    machine.isSuspended = false;
    return this.outlets.switch(machine.outlet, action === "start" ? "on" : "off") ? {} : { error: "unauthorized" };
  }
}
