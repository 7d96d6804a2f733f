// Finds stray copies: resources that the cluster has stopped on a node, but that run there nevertheless. It is a part
// of each round of preflight checks (preflights.ts).
//
// In maintenance, it asks about every resource, and reports sightings instead (model/records/preflight/sightings.ts).
//
// A copy counts only if it is seen twice, and no member had an operation of its resource in progress meanwhile. A check
// without an answer neither raises nor ends a report.
//
// The scope of a round says how far it goes. `light` starts no process unless there is a sign of the service. `full`
// asks plugins and systemd units. `scripts` also asks script agents, whose monitors may write.

import { isDeepStrictEqual } from "node:util";
import type { Element } from "../../../kernel/cib/element.ts";
import type { Timers } from "../../../kernel/driver.ts";
import { given, groupBy } from "../../../kernel/objects.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { unmanagedPrimitives } from "../../../model/cib/guest-holds.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { placementOn } from "../../../model/cib/placement.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { traitValues } from "../../../model/plugins/traits.ts";
import { allSightings } from "../../../model/records/preflight/sightings.ts";
import {
  type Settled,
  STRAY_SCOPES,
  type StrayFinding,
  type StrayQuestion,
  type StrayScope,
  settledIn,
} from "../../../model/records/preflight/strays.ts";
import {
  discoverableOn,
  exclusiveStates,
  identityOf,
  isPromotable,
  pausedOn,
  presencesIn,
  startMeta,
} from "../../../model/records/preflight/targets.ts";
import {
  type Definition,
  definitionOn,
  primitivesById,
  SIGHTED_STATES,
  type SightedState,
  type Sighting,
  type Stray,
} from "../../../model/records/preflight.ts";
import { serviceOf } from "../../../node/survey-plans.ts";
import type { PluginHost } from "../../../plugin-host/contracts.ts";
import { isNative } from "../../../services/executor/ocf.ts";
import { placementMeta } from "../../../services/executor/placement-meta.ts";
import type { NodeKey } from "../../../services/operation.ts";

const CONCURRENT_CHECKS = 2;
/** A program that only tests the service's configuration can look like a copy for a moment. */
const CONFIRM_MS = 500;
/**
 * How often the members are asked for their pending operations. A response is incomplete if that member's CIB is ahead.
 */
const PENDING_ATTEMPTS = 3;

export interface StrayDeps {
  /** This member, or a remote node that it owns. */
  readonly self: { readonly id: NodeKey; readonly name: string };
  readonly host: { readonly cib: Element };
  readonly plugins: Pick<PluginHost, "findStray">;
  /** Lists the resources with an operation on this node whose result is not in the CIB yet. */
  readonly machine: { readonly pendingResources: readonly string[] };
  /** The same for all members. If `complete`, this node's CIB has the results of all other operations. */
  readonly collectPending: () => Promise<{ readonly resources: readonly string[]; readonly complete: boolean }>;
  readonly secrets: { redact(text: string): string };
  readonly timers: Pick<Timers, "after" | "nowMs">;
  readonly moment: () => Moment;
  readonly onError: (error: unknown) => void;
}

/** An instance that is stopped on the node, or that an administrator may have changed. */
interface Subject extends Settled {
  readonly instance: string;
  readonly definition: Definition;
  /** It is in maintenance here, or runs here while it is unmanaged or another node reports a rival. */
  readonly isWatched: boolean;
}

interface Found {
  readonly subject: Subject;
  readonly state: SightedState;
  readonly reason: string | undefined;
  readonly hasRival: boolean;
}

/** Undefined without an answer. A running copy whose agent tells no role keeps the recorded one. */
function stateOf({ state, isPromoted }: StrayFinding, subject: Subject): SightedState | undefined {
  if (state !== "running") return state === "absent" ? "stopped" : undefined;
  return (isPromoted ?? subject.state === "promoted") && isPromotable(subject.definition.resource)
    ? "promoted"
    : "running";
}

function isSame(one: Subject, other: Subject | undefined): boolean {
  const keyOf = ({ definition, callId, isWatched }: Subject) =>
    JSON.stringify([callId, isWatched, identityOf(definition), [...definition.parameters]]);
  return other !== undefined && keyOf(one) === keyOf(other);
}

/**
 * Whether a round of this scope asks the resource's agent. A passive plugin is never asked: it only observes, so it has
 * no service that anything else could start.
 */
function isAsked(definition: Definition, scope: StrayQuestion): boolean {
  const resource = identityOf(definition);
  if (isNative(resource)) return definition.traits.passive !== true;
  return scope === "scripts" || resource.class === "systemd" || resource.class === "service";
}

/** The disks, units and addresses that a resource occupies. */
function claimsOf(definition: Definition): string[] {
  const { traits, parameters } = definition;
  const addresses = traitValues(traits, "addressParameter", parameters).flatMap((list) => list.split(/\s+/));
  return [
    ...traitValues(traits, "diskParameter", parameters),
    ...(traits.supplies === "address" ? addresses.map((address) => address.replace(/\/.*/, "")) : []),
    ...[serviceOf(definition)].flatMap((service) => service?.name.replace(/\.service$/, "") ?? []),
  ];
}

export class StrayChecks {
  readonly #deps: StrayDeps;
  readonly #onChecked: () => void;
  readonly #due = new Map<string, StrayScope>();
  readonly #checking = new Set<string>();
  /** The instances that differed from their history at their last check, whether or not that has counted. */
  readonly #suspects = new Set<string>();
  readonly #found = new Map<string, Found>();
  /** The states in which other nodes have sighted each instance. */
  #elsewhere: ReadonlyMap<string, readonly SightedState[]> = new Map();
  #histories: { readonly list: readonly Element[]; readonly byId: ReadonlyMap<string, Element> } | undefined;
  #tests: Record<"isDiscoverable" | "isPaused", ReturnType<typeof pausedOn>> | undefined;

  constructor(deps: StrayDeps, onChecked: () => void) {
    this.#deps = deps;
    this.#onChecked = onChecked;
  }

  get isIdle(): boolean {
    return this.#due.size === 0 && this.#checking.size === 0;
  }

  get isWaiting(): boolean {
    return this.#due.size > 0;
  }

  isChecking(primitive: string): boolean {
    return [...this.#checking].some((instance) => baseId(instance) === primitive);
  }

  /** Call when the configuration or the node's attributes have changed. */
  reconfigured(): void {
    this.#tests = undefined;
  }

  /** Call after a change of the CIB. An instance is checked again when another node's sighting of it has changed. */
  followSightings(): void {
    const { host, self } = this.#deps;
    const others = allSightings(host.cib).filter(({ node }) => node !== self.name);
    const before = this.#elsewhere;
    this.#elsewhere = new Map(
      [...groupBy(others, ({ instance }) => instance)].map(([id, found]) => [id, found.map(({ state }) => state)]),
    );
    for (const instance of new Set([...before.keys(), ...this.#elsewhere.keys()]))
      if (!isDeepStrictEqual(before.get(instance), this.#elsewhere.get(instance)) && !this.#due.has(instance))
        this.#due.set(instance, "full");
  }

  /** The findings whose checks still hold, sorted. */
  current(): { readonly strays: Stray[]; readonly sightings: Sighting[] } {
    for (const [instance, { subject }] of this.#found)
      if (!isSame(subject, this.#subject(instance))) this.#found.delete(instance);

    const all = [...this.#found.values()].sort((a, b) => (a.subject.instance < b.subject.instance ? -1 : 1));
    return {
      strays: all.flatMap(({ subject: { instance, callId, isWatched }, reason }) =>
        isWatched ? [] : { instance, callId, ...given({ reason }) },
      ),
      sightings: all.flatMap(({ subject: { instance, callId, isWatched }, state, hasRival }) =>
        isWatched ? { instance, callId, state, hasRival } : [],
      ),
    };
  }

  /** Suspects go first: somebody may be waiting to see a repair. */
  startRound(scope: StrayScope): void {
    const histories = this.#historiesById();
    for (const instance of this.#suspects) if (!histories.has(instance)) this.#suspects.delete(instance);

    for (const instance of [...this.#suspects, ...histories.keys()]) {
      // The widest scope wins. A suspect gets at least a full check.
      const scopes = [scope, this.#due.get(instance), this.#suspects.has(instance) && "full"];
      this.#due.set(instance, STRAY_SCOPES.findLast((candidate) => scopes.includes(candidate)) ?? scope);
    }
  }

  /** `inPreflight`: the primitives that have to wait, because a preflight may run the service's program. */
  beginChecks(inPreflight: ReadonlySet<string>): void {
    for (const [instance, scope] of this.#due) {
      if (this.#checking.size >= CONCURRENT_CHECKS) break;
      if (this.#checking.has(instance) || inPreflight.has(baseId(instance))) continue;

      this.#due.delete(instance);
      const subject = this.#subject(instance);
      const question = subject?.isWatched ? "maintenance" : scope;
      if (subject !== undefined && isAsked(subject.definition, question))
        this.#check(subject, question).catch(this.#deps.onError);
    }
  }

  get #nodeState(): Element | undefined {
    return nodeState(this.#deps.host.cib, `${this.#deps.self.id}`);
  }

  #historiesById(): ReadonlyMap<string, Element> {
    const list = historiesOf(this.#nodeState);
    if (this.#histories?.list !== list)
      this.#histories = { list, byId: new Map(list.map((history) => [idOf(history), history])) };
    return this.#histories.byId;
  }

  /** Undefined unless the instance is at rest here, is stopped or watched, and its agent may be asked. */
  #subject(instance: string): Subject | undefined {
    const { host, self, machine, moment } = this.#deps;
    const history = this.#historiesById().get(instance);
    const settled = history && settledIn(history);
    if (settled === undefined || machine.pendingResources.includes(instance)) return undefined;

    const now = moment();
    const configuration = configurationAt(host.cib, now);
    const resource = primitivesById(configuration).get(baseId(instance));
    this.#tests ??= {
      isDiscoverable: discoverableOn(host.cib, self.name, now),
      isPaused: pausedOn(host.cib, self.name, now),
    };
    if (resource === undefined) return undefined;

    const isStopped = settled.state === "stopped" && !settled.hasFailed;
    const runsUnmanaged = !isStopped && unmanagedPrimitives(configuration).has(resource.id);
    const isWatched =
      this.#tests.isPaused(resource) || runsUnmanaged || this.#hasRival(instance, resource, settled.state);
    if ((!isWatched && !isStopped) || !this.#tests.isDiscoverable(resource)) return undefined;
    return { instance, ...settled, isWatched, definition: definitionOn(host.cib, resource, self.name, now) };
  }

  /** Whether another node has sighted a copy that must not run beside one in this state. */
  #hasRival(instance: string, resource: Definition["resource"], state: SightedState): boolean {
    const others = this.#elsewhere.get(instance);
    if (others === undefined) return false;

    const exclusive = exclusiveStates(resource);
    return exclusive.includes(state) && others.some((other) => exclusive.includes(other));
  }

  #ask({ instance, definition }: Subject, scope: StrayQuestion): Promise<StrayFinding> {
    const { host, self, plugins, moment } = this.#deps;
    const placement = placementOn({ id: `${self.id}`, name: self.name }, instance, host.cib, moment());
    const meta = {
      ...startMeta(host.cib, definition.resource, self.name),
      ...given({ clone: /:(\d+)$/.exec(instance)?.[1] }),
      // An agent leaves an unmanaged service as it finds it.
      ...placementMeta({ ...placement, isUnmanaged: true }),
    };
    const resource = { ...identityOf(definition), id: instance };
    return plugins.findStray({ resource, parameters: Object.fromEntries(definition.parameters), meta, scope });
  }

  /** A new difference from the history has to be seen twice. */
  async #confirmedFinding(subject: Subject, scope: StrayQuestion): Promise<StrayFinding> {
    const finding = await this.#ask(subject, scope);
    const known = [undefined, subject.state, this.#found.get(subject.instance)?.state];
    if (known.includes(stateOf(finding, subject))) return finding;

    await new Promise<void>((resolve) => this.#deps.timers.after(CONFIRM_MS, resolve));
    return isSame(subject, this.#subject(subject.instance)) ? await this.#ask(subject, scope) : { state: "unknown" };
  }

  async #check(subject: Subject, scope: StrayQuestion): Promise<void> {
    const { instance, definition } = subject;
    // A rival counts only if it was reported before this check.
    const contested = SIGHTED_STATES.filter((state) => this.#hasRival(instance, definition.resource, state));

    this.#checking.add(instance);
    const finding = await this.#confirmedFinding(subject, scope);
    const state = stateOf(finding, subject);
    const hasRival = state !== undefined && subject.isWatched && contested.includes(state);
    const isUnexpected = subject.state === "stopped" && finding.state === "running";
    // The status keeps showing a failure, unless the failed copy has a rival.
    const isAsRecorded = state === subject.state || (state !== undefined && subject.hasFailed);
    if ((isAsRecorded && !hasRival) || (isUnexpected && this.#belongsToAnother(definition))) {
      this.#suspects.delete(instance);
      this.#found.delete(instance);
    } else if (state !== undefined) {
      this.#suspects.add(instance);
      const reason = finding.reason && this.#deps.secrets.redact(finding.reason);
      if ((await this.#hasNoOperation(instance)) && isSame(subject, this.#subject(instance)))
        this.#found.set(instance, { subject, state, reason, hasRival });
    }

    this.#checking.delete(instance);
    this.#onChecked();
  }

  /** Whether the cluster runs the same disk, unit or address here under another id. */
  #belongsToAnother(definition: Definition): boolean {
    const { host, self, machine, moment } = this.#deps;
    const claims = claimsOf(definition);
    if (claims.length === 0) return false;

    const primitives = primitivesById(configurationAt(host.cib, moment()));
    const active = [...presencesIn(this.#nodeState)].flatMap(([id, presence]) => (presence === "stopped" ? [] : id));
    return [...active, ...machine.pendingResources.map(baseId)].some((id) => {
      const other = primitives.get(id);
      const occupied = other === undefined ? [] : claimsOf(definitionOn(host.cib, other, self.name, moment()));
      return occupied.some((claim) => claims.includes(claim));
    });
  }

  async #hasNoOperation(instance: string): Promise<boolean> {
    for (let attempt = 0; attempt < PENDING_ATTEMPTS; attempt += 1) {
      const { resources, complete } = await this.#deps.collectPending();
      if (resources.map(baseId).includes(baseId(instance))) return false;
      if (complete) return true;
    }
    return false;
  }
}
