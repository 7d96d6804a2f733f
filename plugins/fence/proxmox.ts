// Fence device for the virtual machines and containers of Proxmox VE. A target is the VMID of a guest.
// Source: the Proxmox VE API viewer, and the chapter "High Availability" of its administration guide.

import { AgentError, backoff, defineFenceDevice, type Power, pollUntil, Type } from "systole/sdk";
import { type Api, type Context, connect, ParameterError, parameters } from "./shared/proxmox-api.ts";

const Text = Type.Optional(Type.String());
const Guests = Type.Array(
  Type.Object({
    vmid: Type.Integer(),
    type: Type.String(),
    node: Type.String(),
    name: Text,
    template: Type.Optional(Type.Integer()),
  }),
);
const Status = Type.Object({
  status: Type.String(),
  lock: Text,
  ha: Type.Object({ managed: Type.Integer(), state: Text }),
});
const Config = Type.Object({ vmstate: Text, smbios1: Text });
const Task = Type.Object({ status: Type.String(), exitstatus: Text });

/** In these states, the HA manager of Proxmox VE does not start a guest. Only an administrator ends `error`. */
const HA_AT_REST = ["stopped", "disabled", "ignored", "error"];

interface Guest {
  readonly api: Api;
  readonly vmid: number;
  readonly node: string;
  readonly path: string;
}

async function listGuests(api: Api) {
  return (await api.call("/cluster/resources?type=vm", Guests)).filter(({ template }) => template !== 1);
}

/**
 * Looks the guest up at each call, because it can migrate. Not by name: names may repeat, and those on an offline host
 * can be missing.
 */
async function findGuest(target: string, ctx: Context): Promise<Guest> {
  const api = await connect(ctx);
  const guest = (await listGuests(api)).find(({ vmid }) => `${vmid}` === target);
  if (guest === undefined)
    throw new AgentError(
      "not-configured",
      `Proxmox VE shows ${ctx.params.username} no guest with the VMID "${target}". Write NODE:VMID in pcmk_host_map, and check the privilege VM.Audit.`,
    );

  const { vmid, node, type } = guest;
  return { api, vmid, node, path: `/nodes/${node}/${type}/${vmid}` };
}

/**
 * Asks the guest's own host: the status in the list of guests is cached. Rejects if the guest is stopped, but may run
 * again.
 */
async function powerOf({ api, vmid, path }: Guest): Promise<Power> {
  const { status, lock, ha } = await api.call(`${path}/status/current`, Status);
  // A paused guest is "running".
  if (status !== "stopped") return status === "running" ? "on" : "unknown";

  const notOff = (why: string) =>
    new AgentError("generic", `Guest ${vmid} is stopped, but does not count as off: ${why}`);
  if ((await api.call(`${path}/config`, Config)).vmstate !== undefined)
    throw notOff("it is hibernated, and would resume with its services. Remove its saved state in Proxmox VE.");
  if (lock !== undefined) throw notOff(`it is locked (${lock}), and that operation may start it.`);
  if (ha.managed === 1 && !HA_AT_REST.includes(ha.state ?? ""))
    throw notOff(`the HA manager of Proxmox VE may start it (state ${ha.state}).`);
  return "off";
}

/** Returns the ID of the task. */
async function requestStop({ api, path }: Guest, ctx: Context): Promise<string> {
  // Nobody else may stop a guest that a backup or a migration has locked.
  const force = ctx.params.username === "root@pam" ? { skiplock: "1" } : {};
  try {
    // A pending shutdown would block the stop.
    return await api.call(`${path}/status/stop`, Type.String(), { ...force, "overrule-shutdown": "1" });
  } catch (error) {
    // Older releases do not know that parameter.
    if (!(error instanceof ParameterError)) throw error;
    return await api.call(`${path}/status/stop`, Type.String(), force);
  }
}

/** An accepted task can still fail. */
async function awaitTask({ api, vmid, node }: Guest, id: string, ctx: Context): Promise<void> {
  await pollUntil(ctx, { interval: backoff(100, 1_000) }, async () => {
    const { status, exitstatus = "" } = await api.call(`/nodes/${node}/tasks/${encodeURIComponent(id)}/status`, Task);
    if (status !== "stopped") return false;
    if (/^(OK$|WARNINGS)/.test(exitstatus)) return true;
    throw new AgentError("generic", `Proxmox VE could not switch guest ${vmid}: ${exitstatus}`);
  });
}

const PATHS = [
  "/access/ticket",
  "/cluster/status",
  "/cluster/resources?type=vm",
  "/nodes/*/*/*/config",
  "/nodes/*/*/*/status/current",
  "/nodes/*/*/*/status/start",
  "/nodes/*/*/*/status/stop",
  "/nodes/*/tasks/*/status",
];

export default defineFenceDevice({
  name: "proxmox",
  summary: "Switches virtual machines and containers of Proxmox VE",
  parameters,
  permissions: { net: PATHS.map((path) => `https://{addresses}:{port}/api2/json${path}`) },
  timeouts: { power: "30s", setPower: "60s", check: "30s" },

  power: async (target, ctx) => await powerOf(await findGuest(target, ctx)),

  async setPower(target, want, ctx) {
    const guest = await findGuest(target, ctx);
    // The reading also rejects for a hibernated guest, which a start would resume.
    if (want === "on" && (await powerOf(guest)) === "on") return;

    try {
      const start = () => guest.api.call(`${guest.path}/status/start`, Type.String(), {});
      await awaitTask(guest, want === "on" ? await start() : await requestStop(guest, ctx), ctx);
    } catch (error) {
      // A container that is stopped refuses to stop.
      if ((await powerOf(guest)) !== want) throw error;
    }
  },

  async identity(target, ctx) {
    const { api, path } = await findGuest(target, ctx);
    const uuid = /\buuid=([\w-]+)/.exec((await api.call(`${path}/config`, Config)).smbios1 ?? "")?.[1];
    return uuid === undefined ? {} : { uuid };
  },

  async list(ctx) {
    const guests = await listGuests(await connect(ctx));
    return guests.map(({ vmid, name }) => ({ target: `${vmid}`, ...(name === undefined ? {} : { name }) }));
  },

  async check(ctx) {
    await connect(ctx);
  },
});
