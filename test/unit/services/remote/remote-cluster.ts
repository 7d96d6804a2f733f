// Adds the remote node r1 to the scripted cluster: its real daemon, and links that a test can cut.

import assert from "node:assert/strict";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import type { WatchdogDevice } from "../../../../runtime/kernel/watchdog/types.ts";
import { DEFAULT_REMOTE_PORT } from "../../../../runtime/model/cib/remote-nodes.ts";
import type { NodeEffect } from "../../../../runtime/services/messages.ts";
import type { DaemonEffect, DaemonInput, Ownership } from "../../../../runtime/services/remote/contract.ts";
import { RemoteDaemon } from "../../../../runtime/services/remote/daemon.ts";
import { ownerOf } from "../../../../runtime/services/remote/node-state.ts";
import { Cluster, MESSAGE_MS } from "../cluster.ts";
import type { Action } from "../scripted-plugins.ts";

export const SETTLE_MS = 5_000;
export const DETECTION_MS = 4_000;

export const CONNECTION = `<primitive id="r1" class="ocf" provider="pacemaker" type="remote">
<operations><op id="r1-monitor" name="monitor" interval="10s" timeout="${DETECTION_MS}ms"/></operations></primitive>`;

const POWER = `<primitive id="power" class="stonith" type="systole:dummy"/>`;

export function configuration({
  connection = CONNECTION,
  constraints = "",
  properties = "",
  devices = POWER,
} = {}): string {
  return `<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/>${properties}</cluster_property_set></crm_config><nodes/>
<resources>${devices}${connection}
<primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-monitor" name="monitor" interval="1s"/></operations></primitive></resources>
<constraints><rsc_location id="web-r1" rsc="web" node="r1" score="500"/>${constraints}</constraints>`;
}

export const prefer = (resource: string, node: string): string =>
  `<rsc_location id="prefer" rsc="${resource}" node="${node}" score="100"/>`;

export const ownedOnlyBy = (member: string): string =>
  `<rsc_location id="only" rsc="r1"><rule id="others" score="-INFINITY"><expression id="other" attribute="#uname" operation="ne" value="${member}"/></rule></rsc_location>`;

const REMOTE = 4;

export class RemoteCluster extends Cluster {
  /** The members that r1 neither hears nor reaches. */
  readonly cut = new Set<NodeId>();
  /** Every dial fails for the key. */
  lacksKey = false;
  port = DEFAULT_REMOTE_PORT;
  daemon: RemoteDaemon | undefined;
  ownership: Ownership | undefined;
  /** The result of arming r1's watchdog. */
  watchdog = (timeoutMs: number): WatchdogDevice => ({ timeoutMs });
  /** The times at which it has reset the machine. */
  readonly resetsMs: number[] = [];
  /** Grants of a lease are lost. */
  refusesLeases = false;
  #watchdogTimeoutMs = 0;
  /** Outdates the pending reset. */
  #feedings = 0;
  #daemonStarts = 0;
  #remoteBoots = 0;
  /** By the daemon's id. */
  readonly #links = new Map<number, { member: NodeId; link: number }>();
  #lastLink = 0;

  constructor(xml: string) {
    super(3, xml);
    this.start(1, 2, 3);
    const machine = {
      deadlineMs: () => this.daemon?.deadlineMs(),
      step: (input: DaemonInput) => this.daemon?.step(input, this.nowMs).flatMap((one) => this.#fromDaemon(one)) ?? [],
    };
    this.nodes.push({ ...this.node(1), id: REMOTE, name: "r1", incarnation: 0, services: new Map(), machine } as never);
    this.beforeEffect = (member, effect) => {
      this.#fromMember(member, effect);
      return false;
    };
    this.startDaemon();
  }

  /** Forms the first view, and settles. */
  form(): this {
    this.view([1, 2, 3]);
    this.run(SETTLE_MS);
    return this;
  }

  get owner(): NodeId | undefined {
    const { machine } = this.nodes.find(({ up }) => up) ?? assert.fail("no member is up");
    return ownerOf(machine.cib, "r1")?.member;
  }

  startDaemon({ boots = false } = {}): void {
    const node = this.node(REMOTE);
    this.breakLinks();
    if (boots) node.services.clear();
    this.#feedings += boots ? 1 : 0;
    this.#remoteBoots += boots ? 1 : 0;
    this.#daemonStarts += 1;
    node.up = true;
    this.daemon = new RemoteDaemon({
      name: "r1",
      incarnation: this.#daemonStarts,
      boot: `r1.${this.#remoteBoots}`,
      ownership: this.ownership,
      recorded: () => [...node.services.keys()].map((id) => ({ id, class: "ocf", provider: "systole", type: "dummy" })),
    });
  }

  tellDaemon(input: DaemonInput): void {
    this.input(REMOTE, input as never);
  }

  /** Both ends notice, and what is in transit is lost. */
  breakLinks(): void {
    for (const [id, { member, link }] of [...this.#links]) {
      this.#links.delete(id);
      this.tellDaemon({ type: "link-closed", link: id });
      this.input(member, { type: "link-closed", link, reason: "connection reset" });
    }
  }

  count(pattern: Partial<Action>, sinceMs = 0): number {
    const matches = (action: Action) =>
      Object.entries(pattern).every(([key, value]) => action[key as keyof Action] === value);
    return this.actions.filter((action) => action.atMs >= sinceMs && matches(action)).length;
  }

  #fromMember(member: NodeId, effect: NodeEffect): void {
    if (!("link" in effect) || !this.node(REMOTE).up) return;

    if (this.refusesLeases && effect.type === "link-send" && effect.message.type === "lease-grant") return;

    const { link } = effect;
    if (effect.type === "link-dial") {
      if (this.cut.has(member) || effect.endpoint.port !== this.port) return;
      if (this.lacksKey) {
        this.after(MESSAGE_MS, () =>
          this.input(member, { type: "link-closed", link, reason: "no key", lacksKey: true }),
        );
        return;
      }

      this.#lastLink += 1;
      this.#links.set(this.#lastLink, { member, link });
      this.after(MESSAGE_MS, () => this.input(member, { type: "link-opened", link }));
      return;
    }

    const [id] = [...this.#links].find(([, end]) => end.member === member && end.link === link) ?? [];
    this.after(MESSAGE_MS, () => {
      if (id === undefined || !this.#carries(id)) return;
      if (effect.type === "link-send") this.tellDaemon({ type: "link-message", link: id, message: effect.message });
      if (effect.type === "link-close") this.tellDaemon({ type: "link-closed", link: id });
    });
  }

  /** A link that has lost a message stays silent. */
  #carries(id: number): boolean {
    if (this.cut.has(this.#links.get(id)?.member ?? 0)) this.#links.delete(id);
    return this.#links.has(id);
  }

  #feed(): void {
    this.#feedings += 1;
    const feedings = this.#feedings;
    this.after(this.#watchdogTimeoutMs, () => {
      if (feedings !== this.#feedings) return;
      this.resetsMs.push(this.nowMs);
      this.kill(REMOTE);
    });
  }

  /** Returns the effects that the scripted agents and the cluster perform. */
  #fromDaemon(effect: DaemonEffect): DaemonEffect[] {
    if (effect.type === "plugin-call" || effect.type === "plugin-abort" || effect.type === "exit") return [effect];

    if (effect.type === "arm-watchdog") {
      const device = this.watchdog(effect.timeoutMs);
      this.#watchdogTimeoutMs = "timeoutMs" in device ? device.timeoutMs : 0;
      this.after(0, () => this.tellDaemon({ type: "watchdog-device", device }));
    } else if (effect.type === "feed-watchdog") this.#feed();
    else if (effect.type === "disarm-watchdog") this.#feedings += 1;
    else if (effect.type === "save-ownership") {
      this.ownership = effect.ownership;
      this.after(MESSAGE_MS, () => this.tellDaemon({ type: "ownership-saved", epoch: effect.ownership.epoch }));
    } else if (effect.type === "link-send" || effect.type === "link-close") {
      this.after(MESSAGE_MS, () => {
        const end = this.#links.get(effect.link);
        if (end === undefined || !this.#carries(effect.link)) return;
        const { member, link } = end;
        if (effect.type === "link-send") this.input(member, { type: "link-message", link, message: effect.message });
        else this.input(member, { type: "link-closed", link, reason: "closed" });
      });
    }
    return [];
  }
}
