// Fence device for the virtual machines of VMware vCenter. A target is the name of a machine, or its ID, such as vm-42.
// Source: the reference of the vSphere Automation API (Session, VM, Power, Host).

import { AgentError, defineFenceDevice, type FenceTarget, Type } from "systole/sdk";
import { PROXY_GRANT } from "./shared/https.ts";
import { KnownIds } from "./shared/known-ids.ts";
import { type Context, parameters, type Session, withSession } from "./shared/vcenter-session.ts";

const Machines = Type.Array(Type.Object({ vm: Type.String(), name: Type.String() }));
const Hosts = Type.Array(Type.Object({ host: Type.String() }));
const PowerState = Type.Object({ state: Type.String() });

/** Keeps a URL below the length that vCenter accepts. */
const HOSTS_PER_QUERY = 50;

/** Returns the machine's ID. vCenter refuses to list more than a few thousand machines, so it has to search. */
async function findMachine(session: Session, target: string, ctx: Context): Promise<string> {
  const named = await session.get("/vm", Machines, { names: [target] });
  const byId = /^vm-\d+$/.test(target) ? await session.get("/vm", Machines, { vms: [target] }) : [];
  const found = [...named, ...byId].filter(({ vm, name }) => name === target || vm === target);

  const [id, ...others] = new Set(found.map(({ vm }) => vm));
  if (id === undefined)
    throw new AgentError("not-configured", `vCenter shows this user no machine "${target}". Check pcmk_host_map.`);
  if (others.length > 0)
    throw new AgentError(
      "not-configured",
      `"${target}" matches several machines (${[id, ...others].join(", ")}). Write a unique name or ID in pcmk_host_map.`,
    );

  if (id !== target) await new KnownIds(ctx, ctx.params.address, target).adopt(id, (vm) => mayRun(session, vm));
  return id;
}

async function mayRun(session: Session, vm: string): Promise<boolean> {
  const exists = (await session.get("/vm", Machines, { vms: [vm] })).length > 0;
  return exists && (await stateOf(session, vm)) !== "POWERED_OFF";
}

async function connectedHosts(session: Session): Promise<string[]> {
  return (await session.get("/host", Hosts, { connection_states: ["CONNECTED"] })).map(({ host }) => host);
}

/**
 * Throws unless the machine's host is connected. For a host that it cannot reach, vCenter shows the last state that it
 * knew.
 */
async function requireConnectedHost(session: Session, vm: string): Promise<void> {
  const all = await connectedHosts(session);
  for (let at = 0; at < all.length; at += HOSTS_PER_QUERY) {
    const machines = await session.get("/vm", Machines, { vms: [vm], hosts: all.slice(at, at + HOSTS_PER_QUERY) });
    if (machines.some((machine) => machine.vm === vm)) return;
  }
  throw new AgentError(
    "generic",
    `The power of ${vm} is unknown: its host is not connected to vCenter, or this user may not read that host.`,
  );
}

async function stateOf(session: Session, vm: string): Promise<string> {
  return (await session.get(`/vm/${vm}/power`, PowerState)).state;
}

const PATHS = [
  "/api/session",
  "/api/vcenter/host",
  "/api/vcenter/vm",
  "/api/vcenter/vm/*/power?",
  "/api/vcenter/vm/*/power?action=start",
  "/api/vcenter/vm/*/power?action=stop",
  "/rest/com/vmware/cis/session",
  "/rest/vcenter/host",
  "/rest/vcenter/vm",
  "/rest/vcenter/vm/*/power",
  "/rest/vcenter/vm/*/power/start",
  "/rest/vcenter/vm/*/power/stop",
];

export default defineFenceDevice({
  name: "vcenter",
  summary: "Switches virtual machines of VMware vCenter",
  parameters,
  permissions: { net: [...PATHS.map((path) => `https://{address}:{port}${path}`), PROXY_GRANT] },
  timeouts: { power: "60s", setPower: "60s", check: "60s" },
  // A login through single sign-on, and a task on the host.
  traits: { switchTime: "10s", failsWith: "host" },

  power: (target, ctx) =>
    withSession(ctx, async (session) => {
      const vm = await findMachine(session, target, ctx);
      await requireConnectedHost(session, vm);
      const state = await stateOf(session, vm);
      // A suspended machine would resume with its services.
      return state === "POWERED_ON" ? "on" : state === "POWERED_OFF" ? "off" : "unknown";
    }),

  setPower: (target, want, ctx) =>
    withSession(ctx, async (session) => {
      const vm = await findMachine(session, target, ctx);
      // A stop discards the memory of a suspended machine, so that the start boots it.
      if (want === "off" || (await stateOf(session, vm)) === "SUSPENDED") await session.switchPower(vm, "stop");
      if (want === "on") await session.switchPower(vm, "start");
    }),

  list: (ctx) =>
    withSession(ctx, async (session) => {
      // The API has no paging, but no host has more machines than a list may have.
      const targets: FenceTarget[] = [];
      for (const host of await connectedHosts(session))
        for (const { vm, name } of await session.get("/vm", Machines, { hosts: [host] }))
          targets.push({ target: vm, name });
      return targets;
    }),

  check: (ctx) =>
    withSession(ctx, async (session) => {
      if ((await connectedHosts(session)).length === 0)
        throw new AgentError("generic", "vCenter shows this user no connected host. Let the user read the hosts.");
    }),
});
