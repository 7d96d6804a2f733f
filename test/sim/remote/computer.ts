// A remote or guest node of the simulation, with the agents and start records that members have.

import type { Incarnation } from "../../../runtime/kernel/membership/view.ts";
import type { ResourceIdentity } from "../../../runtime/services/calls.ts";
import { ownerOf } from "../../../runtime/services/remote/node-state.ts";
import type { DaemonProcess } from "../../../runtime/sim/daemon-process.ts";
import type { ResourceState } from "../../../runtime/sim/observations.ts";
import { RemoteMachine } from "../../../runtime/sim/remote-machine.ts";
import type { Computer } from "../computer.ts";
import { newestCib } from "../operations/script.ts";
import type { Agents } from "../resources/agents.ts";
import type { SimulatedHost } from "../resources/host.ts";
import type { Services } from "../resources/services.ts";
import { createWorkload } from "../resources/workload.ts";
import type { World } from "../world.ts";
import { GUEST } from "./dials.ts";

/** The mean. One boot in 800 exceeds a guest's connect timeout, which bans its machine from that member. */
const BOOT_MS = 3_000;
/** A drill has no fault but its kill. */
const DRILL_GUEST_BOOT_MS = 1_000;

export class RemoteComputer extends RemoteMachine {
  readonly services: Services;
  readonly programs: Agents;
  readonly agents: SimulatedHost;
  /** It stays off, whatever its fence device does. */
  isUnplugged = false;
  readonly #world: World;

  constructor(world: World, id: number, name: string) {
    const { clockDrift, restartMs, disk, remotes } = world.dials;
    const random = world.random.fork(name);
    const clockRate = 1 + random.between(-clockDrift, clockDrift);
    super(world, {
      id,
      name,
      random,
      clockRate,
      bootMs: name === GUEST && remotes?.hasDrills ? DRILL_GUEST_BOOT_MS : BOOT_MS,
      restartMs,
      syncMs: disk.syncMs,
      bootsAfterReset: true,
    });

    const { services, programs, agents } = createWorkload(world, this, random);
    this.services = services;
    this.programs = programs;
    this.agents = agents;
    this.#world = world;
  }

  /** According to the newest CIB. */
  get owner(): Computer | undefined {
    const { members } = this.#world;
    const cib = newestCib(members);
    const owner = cib && ownerOf(cib, this.name);
    return members.find(({ id }) => id === owner?.member);
  }

  state(resource: string): ResourceState {
    return this.services.state(resource);
  }

  active(): readonly string[] {
    return this.services.active();
  }

  recorded(): readonly ResourceIdentity[] {
    return this.agents.recorded();
  }

  override switchPower(power: "on" | "off", why: string): void {
    if (power === "off" || !this.isUnplugged) super.switchPower(power, why);
  }

  override createProcess(incarnation: Incarnation): DaemonProcess {
    return this.#world.createDaemon(this, incarnation);
  }
}
