// The faults of an unattended site. Each passes by itself, and repairs nothing but its own cause.

import type { Random } from "../../../../runtime/sim/random.ts";
import { endNodes, stopServices } from "../../operations/cluster-stop.ts";
import { type Script, until } from "../../operations/script.ts";
import type { Trouble } from "../../resources/agents.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import { type Fault, FILE_SYSTEM, PRIMITIVES, SERVICES } from "./cases.ts";
import { type AloneSite, Condition, type Machine } from "./site.ts";

type End = () => void;

/** The time between two deaths in a crash loop. */
const CRASH_LOOP_MS = 4_000;
/** After an outlet's settle time, and before its minimum off time. */
const CONFIRMED_MS = 3_500;

function together(ends: readonly End[]): End {
  return () => {
    for (const end of ends) end();
  };
}

export class PassingFaults {
  readonly #site: AloneSite;
  readonly #fullDisks = new Condition<Machine>();
  readonly #cutFromArbiter = new Condition<number>();
  #open = 0;

  constructor(site: AloneSite, faults: readonly Fault[]) {
    this.#site = site;
    if (site.arbiter) site.arbiter.isCutOff = (id) => this.#cutFromArbiter.has(id);
    for (const fault of faults) {
      this.#open += 1;
      site.queue.after(fault.atSeconds * 1_000, () => site.run(this.#play(fault), () => this.#passed()));
    }
  }

  get havePassed(): boolean {
    return this.#open === 0;
  }

  #passed(): void {
    this.#open -= 1;
  }

  *#play(fault: Fault): Script {
    const site = this.#site;
    const random = site.random.fork(`fault-${fault.number}`);
    const machines = site.machines.filter(({ name }) => name === (fault.machine ?? name));
    const note = (what: string): void => {
      site.faultChangedMs = site.nowMs;
      site.note("", `fault ${fault.kind} (${fault.service}) on ${fault.machine ?? "all"} ${what}`);
    };

    note("begins");
    const end =
      fault.kind === "cluster-stop" ? yield* this.#stopCluster(machines, random) : this.#begin(fault, machines, random);
    yield fault.seconds * 1_000;
    note("ends");
    end();
    return true;
  }

  #begin(fault: Fault, machines: readonly Machine[], random: Random): End {
    const site = this.#site;
    const members = site.members.filter((member) => machines.includes(member));
    switch (fault.kind) {
      case "disk-full":
        return this.#fillDisks(machines);
      case "split":
        return this.#split(machines, random);
      case "devices-unreachable":
        return together([
          site.cutFromDevice.begin(machines),
          ...members.flatMap(({ name }) => site.slots?.cutPath(name) ?? []),
        ]);
      case "reboot-interrupted":
        return this.#interruptReboot(random.pick(machines));
      case "crash":
        for (const node of members) node.crash("killed");
        for (const node of site.remotes) if (machines.includes(node)) node.processEnds("killed");
        return together([]);
      case "freeze":
        return together(machines.flatMap(({ life }) => life?.stop("all") ?? []));
      case "power":
        return this.#cutPower(machines, random);
      case "uplink":
        return together([
          this.#cutFromArbiter.begin(site.members.map(({ id }) => id)),
          ...PRIMITIVES.map((service) => this.#trouble(site.machines, { service, start: "fails", monitor: "fails" })),
        ]);
      default:
        return this.#troubleService(fault, machines, random);
    }
  }

  /** A start matters only once the service has to start, so most of these begin with its death. */
  #troubleService({ kind, service }: Fault, machines: readonly Machine[], random: Random): End {
    const afterDeath = (trouble: Trouble): End => {
      if (random.chance(0.8)) this.#kill(machines, trouble.service);
      return this.#trouble(machines, trouble);
    };
    switch (kind) {
      case "starts-fail":
        return afterDeath({ service, start: "fails" });
      case "starts-hang":
        return afterDeath({ service, start: "hangs" });
      case "program-missing":
        return afterDeath({ service, start: "not-installed", failsPreflight: true });
      case "preflight-fails":
        return afterDeath({ service, start: "fails", failsPreflight: true });
      case "late-disk":
        return afterDeath({ service: FILE_SYSTEM, start: "fails", failsPreflight: true });
      case "promotes-fail":
        return afterDeath({ service: PROMOTABLE, promote: random.pick(["fails", "not-installed"]) });
      case "stops-fail":
        return afterDeath({ service, stop: "fails" });
      case "monitors-fail":
        return this.#trouble(machines, { service, monitor: "fails" });
      case "cannot-tell":
        return this.#trouble(machines, { service, monitor: "cannot-tell" });
      case "outside-service":
        return this.#trouble(machines, { service, start: "fails", monitor: "fails" });
      case "crash-loop":
        return this.#killRepeatedly(machines, service);
      default:
        for (const each of random.chance(0.3) ? SERVICES : [service]) this.#kill(machines, each);
        return together([]);
    }
  }

  #kill(machines: readonly Machine[], service: string): void {
    for (const { services } of machines) services.fail(service, "stopped");
  }

  #killRepeatedly(machines: readonly Machine[], service: string): End {
    let isOver = false;
    const kill = (): void => {
      if (isOver) return;
      this.#kill(machines, service);
      this.#site.queue.after(CRASH_LOOP_MS, kill);
    };
    kill();
    return () => {
      isOver = true;
    };
  }

  #trouble(machines: readonly Machine[], trouble: Trouble): End {
    for (const { programs } of machines) programs.troubles.add(trouble);
    return together(
      machines.map(
        ({ programs }) =>
          () =>
            programs.troubles.delete(trouble),
      ),
    );
  }

  #fillDisks(machines: readonly Machine[]): End {
    const update = (): void => {
      const failureOf = (machine: Machine) => (this.#fullDisks.has(machine) ? "ENOSPC" : undefined);
      for (const node of this.#site.members) node.disk.faults.failure = failureOf(node);
      for (const node of this.#site.remotes) node.diskFailure = failureOf(node);
    };
    const end = this.#fullDisks.begin(machines);
    update();
    return together([end, update]);
  }

  /** Isolates each of the machines. The route to the fence device and the arbiter often fails too. */
  #split(machines: readonly Machine[], random: Random): End {
    const site = this.#site;
    const others = site.machines.filter((machine) => !machines.includes(machine)).map(({ id }) => id);
    const heal = site.network.partition([others, ...machines.map(({ id }) => [id])]);
    if (random.chance(0.5)) return heal;
    return together([
      heal,
      site.cutFromDevice.begin(machines),
      this.#cutFromArbiter.begin(machines.map(({ id }) => id)),
    ]);
  }

  /** The machine hangs. As soon as its fence has been confirmed, its outlet stops responding. */
  #interruptReboot(machine: Machine): End {
    const site = this.#site;
    const ends = [machine.life?.stop("all") ?? together([])];
    let isOver = false;
    const isOff = until(site, () => machine.power === "off");
    site.run(isOff, () =>
      site.queue.after(CONFIRMED_MS, () => {
        if (!isOver) ends.push(site.deadOutlets.begin([machine]));
      }),
    );
    return () => {
      isOver = true;
      together(ends)();
    };
  }

  /** The outlets often lose their power too. */
  #cutPower(machines: readonly Machine[], random: Random): End {
    const site = this.#site;
    return together([...(random.chance(0.5) ? [site.deadOutlets.begin(machines)] : []), site.cutPower(machines)]);
  }

  /**
   * A UPS runs `cluster stop --start-again`, and then the power fails. `late` return with the end of the fault, and the
   * others at once. A single machine may never return.
   */
  *#stopCluster(late: readonly Machine[], random: Random): Generator<number, End, undefined> {
    const site = this.#site;
    const wasWhole = site.machines.every(({ life }) => life !== undefined);
    site.isStopping = true;
    const isStopped = (yield* stopServices(site, true)) && (yield* endNodes(site));
    site.isStopping = false;
    const restoreAll = site.cutPower(site.machines);
    const restoreLate = together([site.deadOutlets.begin(late), site.cutPower(late)]);
    yield random.between(1_000, 20_000);
    restoreAll();

    const isGone = wasWhole && isStopped && late.length === 1 && site.gone.size === 0 && random.chance(0.5);
    if (!isGone) return restoreLate;
    for (const machine of late) site.gone.add(machine);
    site.note("", `${late[0]?.name} never returns`);
    return together([]);
  }
}
