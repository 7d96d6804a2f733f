// Mock of the API of a Proxmox VE cluster, after its API viewer. Each address is one host.

import type { FetchResult } from "systole/sdk";
import type { ReceivedRequest } from "systole/sdk/testing";
import { Outlets } from "systole/testing";

export const PROXMOX_USER = { username: "fencing@pve", password: "pass word&ä" };
export const PROXMOX_TOKEN = { username: "fencing@pve!systole", password: "5e1f0c3a-0000-4000-8000-made0up00001" };

type Answer = Partial<FetchResult>;

export interface Guest {
  readonly vmid: string;
  type: "qemu" | "lxc";
  node: string;
  lock?: string;
  /** The volume with the memory of a hibernated machine. */
  vmstate?: string;
  isPaused?: boolean;
  /** A shutdown that the guest ignores holds the lock of its configuration. */
  isShuttingDown?: boolean;
  haState?: string | null;
  /** Overrides the status in the list of guests, which is cached. */
  cachedStatus?: string;
}

interface Task {
  /** A task ends after this many further requests. */
  requestsLeft: number;
  readonly work: () => string;
  exitstatus?: string;
}

const data = (value: unknown): Answer => ({ text: JSON.stringify({ data: value }) });
/** Proxmox VE gives the reason in the status line. */
const refusal = (status: number, statusText: string): Answer => ({ status, statusText, text: '{"data":null}' });

export class FakeProxmox {
  readonly outlets: Outlets;
  readonly guests: readonly Guest[];
  /** By name: hosts that the others cannot forward requests to. */
  readonly offlineNodes = new Set<string>();
  /** By address: hosts that see every guest as stopped. */
  readonly withoutQuorum = new Set<string>();
  knowsOverrule = true;
  /** The privilege Sys.Modify. */
  mayAbortTasks = false;
  needsSecondFactor = false;
  /** Requests for which a ticket is valid. */
  ticketUses = Number.POSITIVE_INFINITY;
  logins = 0;
  readonly #tickets = new Map<string, { readonly user: string; usesLeft: number }>();
  readonly #tasks = new Map<string, Task>();

  constructor(vmids: readonly string[]) {
    this.outlets = new Outlets(vmids);
    this.guests = vmids.map((vmid, at) => ({ vmid, type: "qemu", node: `pve${at + 1}` }));
  }

  readonly respond = (request: ReceivedRequest): Answer => {
    const { method, url, body } = request;
    const path = decodeURIComponent(url.pathname).replace("/api2/json", "");
    const form = new URLSearchParams(body);
    this.#advanceTasks();
    if (path === "/access/ticket") return method === "POST" ? this.#logIn(form) : data(null);

    const user = this.#userOf(request);
    if (user === undefined) return refusal(401, "authentication failure");
    const hasQuorum = !this.withoutQuorum.has(url.hostname);
    if (path === "/cluster/status") return data([{ type: "cluster", quorate: Number(hasQuorum) }, { type: "node" }]);
    if (path === "/cluster/resources") return data(this.guests.map((guest) => this.#resourceOf(guest)));
    if (path === "/nodes") return data(this.guests.map(({ node }) => ({ node })));

    if (method === "DELETE") return this.#abortBackup(path);

    const [, node = "", type, id = "", rest] = /^\/nodes\/([^/]+)\/(\w+)(?:\/([^/]+)\/(.+))?$/.exec(path) ?? [];
    if (this.offlineNodes.has(node)) return refusal(595, "No route to host");
    if (type === "tasks" && id === "") return data(this.#backups());
    if (type === "tasks") return this.#taskStatus(id);
    const local = this.guests.filter((one) => one.node === node && one.type === type);
    if (id === "") return data(local.map((guest) => this.#resourceOf(guest)));
    const guest = local.find(({ vmid }) => vmid === id);
    if (guest === undefined) return refusal(500, `Configuration file 'nodes/${node}/${id}.conf' does not exist`);

    switch (`${method} ${rest}`) {
      case "GET config":
        return data({ vmstate: guest.vmstate, smbios1: `uuid=00000000-0000-4000-8000-${id.padStart(12, "0")}` });
      case "GET status/current":
        return data(this.#statusOf(guest, hasQuorum && this.#runs(guest)));
      case "POST status/stop":
        return hasQuorum ? this.#stop(guest, form, user) : refusal(500, "cluster not ready - no quorum?");
      case "POST status/start":
        return this.#startTask(guest, "start", () => this.#start(guest));
      default:
        return refusal(501, `Method '${method} ${path}' not implemented`);
    }
  };

  #backups() {
    return this.guests
      .filter(({ lock }) => lock === "backup")
      .map(({ node, vmid }) => ({
        upid: `UPID:${node}:1:2:3:vzdump:${vmid}:root@pam:`,
        type: "vzdump",
        id: vmid,
        starttime: 3,
      }));
  }

  #abortBackup(path: string): Answer {
    if (!this.mayAbortTasks) return refusal(403, "Permission check failed (/nodes, Sys.Modify)");
    const id = this.#backups().find(({ upid }) => path.endsWith(`/tasks/${upid}`))?.id;
    const guest = this.guests.find(({ vmid }) => vmid === id);
    if (guest === undefined) return refusal(500, "no such task");

    this.#startTask(guest, "cleanup", () => {
      delete guest.lock;
      return "OK";
    });
    return data(null);
  }

  #runs({ vmid }: Guest): boolean {
    return this.outlets.reportedPower(vmid) === "on";
  }

  #logIn(form: URLSearchParams): Answer {
    const user = form.get("username") ?? "";
    this.logins += 1;
    if (![PROXMOX_USER.username, "root@pam"].includes(user) || form.get("password") !== PROXMOX_USER.password)
      return refusal(401, "authentication failure");

    const ticket = `PVE:${user}:${this.logins}::c2ln+/==`;
    if (!this.needsSecondFactor) this.#tickets.set(ticket, { user, usesLeft: this.ticketUses });
    const NeedTFA = this.needsSecondFactor ? 1 : undefined;
    return data({ username: user, ticket, CSRFPreventionToken: `csrf:${ticket}`, NeedTFA });
  }

  #userOf({ method, headers }: ReceivedRequest): string | undefined {
    const { username, password } = PROXMOX_TOKEN;
    if (headers["authorization"] === `PVEAPIToken=${username}=${password}`) return username;

    const ticket = decodeURIComponent(/PVEAuthCookie=([^;]+)/.exec(headers["cookie"] ?? "")?.[1] ?? "");
    const session = this.#tickets.get(ticket);
    if (session === undefined || session.usesLeft <= 0) return undefined;
    session.usesLeft -= 1;
    return method === "GET" || headers["csrfpreventiontoken"] === `csrf:${ticket}` ? session.user : undefined;
  }

  #resourceOf(guest: Guest): object {
    const { vmid, type, node, cachedStatus = this.#runs(guest) ? "running" : "stopped" } = guest;
    const known = this.offlineNodes.has(node) ? { status: "unknown" } : { status: cachedStatus, name: `guest${vmid}` };
    return { id: `${type}/${vmid}`, vmid: Number(vmid), type, node, ...known };
  }

  #statusOf({ vmid, lock, isPaused, haState }: Guest, runs: boolean): object {
    const status = runs ? "running" : "stopped";
    const ha = haState === undefined ? { managed: 0 } : { managed: 1, state: haState };
    return { vmid: Number(vmid), status, qmpstatus: runs && isPaused ? "paused" : status, lock, ha };
  }

  #stop(guest: Guest, form: URLSearchParams, user: string): Answer {
    const [overrules, skipsLock] = [form.has("overrule-shutdown"), form.has("skiplock")];
    if ((overrules && (!this.knowsOverrule || guest.haState !== undefined)) || (skipsLock && user !== "root@pam"))
      return refusal(400, "Parameter verification failed.");
    if (guest.type === "lxc" && !this.#runs(guest)) return refusal(500, `CT ${guest.vmid} not running`);

    if (guest.haState === "error") return this.#startTask(guest, "hastop", () => "ha-manager failed: exit code 255");
    if (guest.haState !== undefined) {
      // The task only files a request, which the HA manager carries out later.
      guest.haState = "request_stop";
      return this.#startTask(guest, "hastop", () => "OK");
    }
    return this.#startTask(guest, "stop", () => {
      if (guest.lock !== undefined && !skipsLock) return `VM is locked (${guest.lock})`;
      if (guest.isShuttingDown && !overrules) return "can't lock file - got timeout";
      return this.outlets.switch(guest.vmid, "off") ? "OK" : "VM quit/powerdown failed";
    });
  }

  #start(guest: Guest): string {
    if (this.#runs(guest)) return `VM ${guest.vmid} already running`;
    return this.outlets.switch(guest.vmid, "on") ? "OK" : "start failed: QEMU exited with code 1";
  }

  #startTask({ node, vmid }: Guest, kind: string, work: () => string): Answer {
    const id = `UPID:${node}:0000A000:0000B000:${this.#tasks.size}:${kind}:${vmid}:fencing@pve:`;
    this.#tasks.set(id, { requestsLeft: 2, work });
    return data(id);
  }

  #advanceTasks(): void {
    for (const task of this.#tasks.values()) {
      task.requestsLeft -= 1;
      if (task.requestsLeft === 0) task.exitstatus = task.work();
    }
  }

  #taskStatus(id: string): Answer {
    const task = this.#tasks.get(id);
    if (task === undefined) return refusal(500, "no such task");
    return data({ status: task.exitstatus === undefined ? "running" : "stopped", exitstatus: task.exitstatus });
  }
}
