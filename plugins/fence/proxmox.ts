// Fence device for the virtual machines and containers of Proxmox VE. A target is the VMID of a guest.
// Source: the Proxmox VE API viewer, and the chapter "High Availability" of its administration guide.

import { AgentError, backoff, defineFenceDevice, matchesSchema, type Power, pollUntil, Type } from "systole/sdk";
import { PROXY_GRANT } from "./shared/https.ts";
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
  ha: Type.Object({ managed: Type.Integer() }),
});
/** The state is null until the HA manager has seen the guest. */
const KnownToHa = Type.Object({ state: Type.String() });
const Config = Type.Object({ vmstate: Text, smbios1: Text });
const Task = Type.Object({ status: Type.String(), exitstatus: Text });
const Tasks = Type.Array(Type.Object({ upid: Type.String(), starttime: Type.Integer() }));

/** The only user who may stop a guest that a backup or a migration has locked. */
const ROOT = "root@pam";
/** An aborted backup cleans up before it unlocks its guest. This leaves the stop most of a fence's time. */
const UNLOCK_TIMEOUT_MS = 15_000;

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

  const haState = matchesSchema(KnownToHa, ha) ? ha.state : "queued";
  if (ha.managed === 1 && !HA_AT_REST.includes(haState))
    throw notOff(`the HA manager of Proxmox VE may start it (state ${haState}).`);
  return "off";
}

/**
 * Aborts a backup that has locked the guest, if the user has the privilege. Nothing else would lift the lock for hours.
 */
async function abortBackup({ api, vmid, node, path }: Guest, ctx: Context): Promise<void> {
  const isUnlocked = async () => (await api.call(`${path}/status/current`, Status)).lock !== "backup";
  if (await isUnlocked()) return;

  // A job for several guests names none. A host runs one backup at a time, and later ones wait.
  const [backup] = (await api.call(`/nodes/${node}/tasks?source=active`, Tasks))
    .filter(({ upid }) => upid.includes(`:vzdump:${vmid}:`) || upid.includes(":vzdump::"))
    .sort((first, second) => first.starttime - second.starttime);
  if (backup === undefined) return;

  await api.delete(`/nodes/${node}/tasks/${encodeURIComponent(backup.upid)}`);
  ctx.log.warn(`The backup ${backup.upid} is being aborted, because it has locked guest ${vmid}.`);
  await pollUntil(ctx, { interval: backoff(100, 1_000), timeoutMs: UNLOCK_TIMEOUT_MS }, isUnlocked);
}

/** Returns the ID of the task. */
async function requestStop({ api, path }: Guest, ctx: Context): Promise<string> {
  const force = ctx.params.username === ROOT ? { skiplock: "1" } : {};
  try {
    // A pending shutdown would block the stop.
    return await api.call(`${path}/status/stop`, Type.String(), { ...force, "overrule-shutdown": "1" });
  } catch (error) {
    // `overrule-shutdown` is refused for a guest of the HA manager, and by older releases of Proxmox VE.
    if (!(error instanceof ParameterError)) throw error;
    return await api.call(`${path}/status/stop`, Type.String(), force);
  }
}

/** Waits for a task and checks its result, because an accepted task can still fail. */
async function awaitTask({ api, vmid, node }: Guest, id: string, ctx: Context): Promise<void> {
  await pollUntil(ctx, { interval: backoff(100, 1_000) }, async () => {
    const { status, exitstatus = "" } = await api.call(`/nodes/${node}/tasks/${encodeURIComponent(id)}/status`, Task);
    if (status !== "stopped") return false;
    if (/^(OK$|WARNINGS)/.test(exitstatus)) return true;

    const remedy = exitstatus.includes("(backup)")
      ? `. With Sys.Modify on /nodes/${node}, a fence aborts the backup.`
      : "";
    throw new AgentError("generic", `Proxmox VE could not switch guest ${vmid}: ${exitstatus}${remedy}`);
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
  "/nodes/*/tasks?source=active",
  "/nodes/*/tasks/UPID*vzdump*",
  "/nodes/*/tasks/*/status",
];

export default defineFenceDevice({
  name: "proxmox",
  summary: "Switches virtual machines and containers of Proxmox VE",
  parameters,
  permissions: { net: [...PATHS.map((path) => `https://{addresses}:{port}/api2/json${path}`), PROXY_GRANT] },
  timeouts: { power: "30s", setPower: "60s", check: "30s" },
  // The HA manager needs two rounds of 10 s before it stops a guest.
  traits: { switchTime: "30s", failsWith: "host" },

  power: async (target, ctx) => await powerOf(await findGuest(target, ctx)),

  async setPower(target, want, ctx) {
    const guest = await findGuest(target, ctx);
    // `powerOf` also rejects for a hibernated guest, which a start would resume.
    if (want === "on" && (await powerOf(guest)) === "on") return;
    // Only root may ignore the lock of a backup, so any other user aborts the backup first. The stop is tried in any
    // case, and reports a lock that remains.
    if (want === "off" && ctx.params.username !== ROOT)
      await abortBackup(guest, ctx).catch((error) =>
        ctx.log.warn(`No backup of guest ${target} was aborted: ${error}`),
      );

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
