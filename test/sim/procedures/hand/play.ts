// Plays one case of work by hand on a new cluster, and judges what follows.

import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { baseId } from "../../../../runtime/model/cib/resources.ts";
import { RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import {
  maintenanceEdits,
  modeEdits,
  modeEndEdits,
  onlineEdits,
  standbyEdits,
} from "../../../../runtime/model/edits/cluster.ts";
import { type EditResult, plan } from "../../../../runtime/model/edits/plan.ts";
import { manageEdits } from "../../../../runtime/model/edits/resource.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { activeResources } from "../../../../runtime/services/controller/status/history.ts";
import { WORLD_EPOCH_MS } from "../../../../runtime/sim/clock.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import type { Computer } from "../../computer.ts";
import { GROUP, GROUP_MEMBERS, PROMOTABLE_CLONE, singleResources } from "../../configuration.ts";
import { property } from "../../edits.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import { type Release, Violation } from "../site.ts";
import { Administrator } from "./administrator.ts";
import type { HandCase } from "./cases.ts";
import { CALM_MS, HandCluster } from "./cluster.ts";
import { Calls, holdersOf, mutedCheckers, TwiceByCluster } from "./judges.ts";
import { type Preview, previewOf } from "./preview.ts";

/** What may be unmanaged alone, with its services. */
const RESOURCE_SCOPES = [
  { name: "primitive", id: "service1", services: ["service1"] },
  { name: "primitive", id: "service3", services: ["service3"] },
  { name: "group", id: GROUP, services: [...GROUP_MEMBERS] },
  { name: "clone", id: PROMOTABLE_CLONE, services: [PROMOTABLE] },
];

export class HandPlay {
  readonly #case: HandCase;
  readonly #random: Random;
  readonly #cluster: HandCluster;
  readonly #administrator: Administrator;
  readonly #isLastRelease: boolean;
  /** The node and the resource to which the scope may apply. */
  readonly #node: Computer;
  readonly #resource: (typeof RESOURCE_SCOPES)[number];

  constructor(handCase: HandCase, release: Release | undefined, print?: (line: string) => void) {
    this.#case = handCase;
    this.#random = new Random(`hand-play-${handCase.seed}`);
    this.#isLastRelease = release !== undefined;
    this.#cluster = new HandCluster(this.#random.fork("cluster"), release, print);
    this.#cluster.found(handCase);

    const { world } = this.#cluster;
    this.#administrator = new Administrator(this.#cluster, this.#random.fork("administrator"));
    this.#node = this.#random.pick(world.members);
    this.#resource = this.#random.pick(RESOURCE_SCOPES);
    world.watchWith([new TwiceByCluster(() => this.#administrator.isActing), ...mutedCheckers(handCase)]);
  }

  get epochMs(): number {
    return Math.floor(WORLD_EPOCH_MS + this.#cluster.world.nowMs);
  }

  /** @throws Violation */
  async play(): Promise<void> {
    const cluster = this.#cluster;
    this.#playPast();
    cluster.change("the maintenance begins", (cib) => this.#edits(cib, true));
    this.#recover();

    for (const step of this.#case.steps) {
      const isFree = this.#freedom();
      this.#administrator.take(step, isFree);
      this.#recover();
    }

    await this.#end();
  }

  /** Lets the cluster settle, with all of its nodes unless it fences them again and again. */
  #recover(): void {
    const { members } = this.#cluster.world;
    for (let rounds = 0; rounds < 3; rounds += 1) {
      this.#administrator.startAll();
      this.#cluster.wait(CALM_MS);
      if (this.#cluster.running.length === members.length) return;
    }
  }

  #playPast(): void {
    const cluster = this.#cluster;
    const { past } = this.#case;
    const victim = this.#random.chance(0.5) ? this.#node : this.#random.pick(cluster.running);
    if (past === "nothing") return;

    if (past === "failure") {
      this.#administrator.set(victim, this.#random.pick(victim.active()), "failed");
      this.#recover();
      return;
    }

    // Without the third node, the fence for the failed stops waits.
    const other = this.#random.pick(cluster.running.filter((node) => node !== victim));
    if (past === "failed-stop-depleted") this.#administrator.stop(other);
    victim.programs.failing = true;
    cluster.change(`standby of ${victim.name}, where all actions fail`, (cib) => standbyEdits(cib, victim.name));
    cluster.wait(CALM_MS);

    victim.programs.failing = victim.power === "on" && this.#random.chance(0.3);
    if (cluster.running.length < 2) this.#recover();
    if (this.#random.chance(0.5)) cluster.change("the standby ends", (cib) => onlineEdits(cib, victim.name));
    cluster.wait(CALM_MS);
  }

  #edits(cib: Element, isOn: boolean): EditResult {
    const { scope, ending } = this.#case;
    const { name, id } = this.#resource;
    if (scope === "unmanaged") return manageEdits(cib, id, !isOn);
    if (scope === "resource") {
      const path = [...RESOURCES, { name, id }, { name: "meta_attributes", id: `${id}-hand` }];
      return plan([property([...path, { name: "nvpair", id: `${id}-maintenance` }], "maintenance", `${isOn}`)], "");
    }

    const node = scope === "node" ? this.#node.name : undefined;
    if (ending !== "lifetime") return maintenanceEdits(cib, isOn, node);
    if (isOn) return modeEdits(cib, "maintenance", node, new Date(this.epochMs + CALM_MS).toISOString());
    return modeEndEdits(cib, node === undefined ? { mode: "maintenance" } : { mode: "maintenance", node });
  }

  /** Tells what the cluster leaves alone now. A service that it has on a node in maintenance may be moved anywhere. */
  #freedom(): (service: string, node: Computer) => boolean {
    const { scope } = this.#case;
    if (scope === "cluster") return () => true;
    if (scope !== "node") return (service) => this.#resource.services.includes(service);

    const held = activeResources(this.#cluster.cib(), `${this.#node.id}`).map(baseId);
    return (service, node) => held.includes(service) && (service !== PROMOTABLE || node === this.#node);
  }

  async #preview(): Promise<Preview> {
    const { edits } = orThrow(this.#edits(this.#cluster.cib(), false));
    return await previewOf(this.#cluster, edits, !this.#isLastRelease);
  }

  #doubles(): string[] {
    const { world } = this.#cluster;
    return [...singleResources(world.dials), PROMOTABLE].filter((service) => holdersOf(service, world).length > 1);
  }

  /** The preview by which the maintenance ends. Undefined if the end does not depend on one. */
  async #approve(): Promise<Preview | undefined> {
    if (this.#case.ending === "tool") return undefined;

    const doubles = this.#doubles();
    const first = await this.#preview();
    if (doubles.length > 0 && first.doubles.length === 0) throw new Violation("double-overlooked", doubles.join());
    if (first.doubles.length === 0) return first;

    this.#administrator.endDoubles(this.#node);
    this.#cluster.wait(CALM_MS);
    const second = await this.#preview();
    if (second.doubles.length > 0) throw new Violation("end-refused", second.doubles.join("; "));
    return second;
  }

  async #end(): Promise<void> {
    const cluster = this.#cluster;
    const { mishap } = this.#case;
    const preview = await this.#approve();
    if (preview?.gaps.length) throw new Violation("not-probed", preview.gaps.join("; "));

    const calls = new Calls();
    const victim = (mishap === "coordinator-crash" && cluster.coordinator) || this.#random.pick(cluster.running);
    victim.programs.failing ||= mishap === "failing-node";
    cluster.world.watchWith([calls]);
    cluster.change("the maintenance ends", (cib) => this.#edits(cib, false));

    const isCrash = mishap === "crash" || mishap === "coordinator-crash";
    if (isCrash) {
      cluster.wait(this.#random.exponential(100));
      if (victim.life !== undefined) this.#administrator.crash(victim);
    }
    cluster.wait(2 * CALM_MS);

    const difference = preview && !isCrash ? calls.differenceFrom(preview.calls) : undefined;
    if (difference !== undefined) throw new Violation("preview-differs", difference);

    // What the cluster has overlooked shows when it has to act.
    for (const node of cluster.world.members) node.programs.failing = false;
    this.#recover();
    const busiest = cluster.running.reduce((one, other) => (other.active().length > one.active().length ? other : one));
    cluster.change(`standby of ${busiest.name}`, (cib) => standbyEdits(cib, busiest.name));
    cluster.wait(CALM_MS);
  }
}
