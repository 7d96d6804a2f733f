// What a remote node may know and change: the secrets and records of the resources that may run on it, or that it has
// still to stop. Nothing that the daemon reports widens this, or it could claim to run any resource.

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { ownedFiles, type ResourceFile } from "../../model/files/configured.ts";
import { filesIn } from "../../model/files/parameters.ts";
import { entriesOf, historiesOf, isFailureCopy } from "../../model/history/entries.ts";
import { referencedSecret, secretReference } from "../../model/records/cluster-secrets.ts";
import { isSecretReference, secretsInParameter } from "../../model/secrets.ts";
import { momentNow } from "../../os/time-zone.ts";
import { parametersOn } from "../../services/agent-requests.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import type { OwnerMessage } from "../../services/remote/contract.ts";
import { remoteState } from "../../services/remote/node-state.ts";
import { resourcesAllowedOn } from "./placement.ts";

type CallMessage = Extract<OwnerMessage, { type: "call" }>;
type Parameters = AgentCall["parameters"];

/** The operations that the scheduler plans only on a node where it places the resource. */
const PLACING_OPERATIONS: ReadonlySet<string> = new Set(["start", "migrate_from", "promote"]);
/**
 * Replaces a password that the node may not have. The daemon cannot resolve this reference, and treats it like any
 * missing secret.
 */
const WITHHELD = secretReference("withheld");
const NO_NAMES: ReadonlySet<string> = new Set();

export interface EntitlementDeps {
  readonly cib: () => Element;
  /** Removes the secrets that the member knows. */
  readonly redact: (text: string) => string;
}

export class Entitlements {
  readonly #node: string;
  readonly #deps: EntitlementDeps;
  /**
   * The instances that the cluster has placed there and not stopped since, each with the secrets and the contents of
   * files that its calls have named.
   */
  readonly #placed = new Map<string, Set<string>>();
  /** The transition key of each instance's last stop. */
  readonly #stops = new Map<string, string>();
  readonly #trials = new Set<{ readonly resource: string; readonly digests: readonly string[] }>();
  /** Probes that lack a secret, by the id of the call. */
  readonly #blindProbes = new Set<number>();

  constructor(node: string, deps: EntitlementDeps) {
    this.#node = node;
    this.#deps = deps;
    for (const history of historiesOf(remoteState(deps.cib(), node))) {
      const isPlaced = entriesOf(history).some(
        (entry) => PLACING_OPERATIONS.has(entry.operation) && !isFailureCopy(entry),
      );
      if (isPlaced) this.#placed.set(history.attributes["id"] ?? "", new Set());
    }
  }

  /** Whether the instance is placed on the node, or the configuration allows it there. */
  covers(instance: string): boolean {
    return this.#placed.has(instance) || resourcesAllowedOn(this.#deps.cib(), this.#node).has(baseId(instance));
  }

  isPlaced(instance: string): boolean {
    return this.#placed.has(instance);
  }

  coversSecret(name: string, instance: string): boolean {
    if (this.#placed.get(instance)?.has(name) === true) return true;
    if (!this.covers(instance)) return false;
    return secretsIn(parametersOn(this.#node, instance, this.#deps.cib(), momentNow()) ?? {}).includes(name);
  }

  /** Only a node on which the resource is placed gets a private file. */
  coversContent(digest: string, instance: string): boolean {
    if (this.#placed.get(instance)?.has(digest) === true) return true;
    if ([...this.#trials].some((trial) => trial.resource === instance && trial.digests.includes(digest))) return true;
    const isOwn = (file: ResourceFile) =>
      file.resource === baseId(instance) && file.digest === digest && !file.isPrivate;
    return this.covers(instance) && ownedFiles(this.#deps.cib()).some(isOwn);
  }

  /** Lets the node read the files of a change while it tries them. Undefined if it may not have them. */
  async duringTrial<Result>(resource: string, parameters: Parameters, run: () => Promise<Result>) {
    const files = filesIn(parameters);
    const isPlaced = [...this.#placed.keys()].some((instance) => baseId(instance) === resource);
    if (!isPlaced && (!this.covers(resource) || files.some(({ isPrivate }) => isPrivate))) return undefined;

    const trial = { resource, digests: files.map(({ digest }) => digest) };
    this.#trials.add(trial);
    return await run().finally(() => this.#trials.delete(trial));
  }

  /**
   * Notes a call that is about to be sent, and returns it as the node may see it. A call that places the instance
   * there, or is for an instance that `covers` allows, keeps its passwords. Any other loses them, such as the probe of
   * a resource that is banned from the node.
   */
  admit(message: CallMessage): CallMessage {
    const { call, operation } = message;
    const { id } = call.resource;
    const isProbe = call.verb === "monitor" && call.intervalMs === 0 && call.isPartOfStart !== true;
    // Remember the last stop until another call follows. A probe does not count, because the monitor that verifies a
    // stop looks like a probe.
    if (operation?.action === "stop") this.#stops.set(id, operation.transitionKey);
    else if (!isProbe) this.#stops.delete(id);

    const isPlacing = call.isPartOfStart === true || PLACING_OPERATIONS.has(operation?.action ?? "");
    if (isPlacing || (!isProbe && this.covers(id))) {
      // A monitor that checks for a stopped resource is no probe, but needs no files.
      const digests = isPlacing || call.verb === "reload" ? filesIn(call.parameters).map(({ digest }) => digest) : [];
      this.#placed.set(id, new Set([...(this.#placed.get(id) ?? []), ...secretsIn(call.parameters), ...digests]));
      return message;
    }

    const parameters = this.#withoutPasswords(call.parameters);
    if (secretsIn(parameters).length === 0 || this.covers(id)) return message;

    if (isProbe) this.#blindProbes.add(call.id);
    const withheld = { ...message, call: { ...call, parameters } };
    if (operation === undefined) return withheld;
    return { ...withheld, operation: { ...operation, parameters: this.#withoutPasswords(operation.parameters) } };
  }

  /**
   * The outcome to record for a call. Without a start record, a probe that lacks a secret ends with "not installed".
   * That is recorded as "stopped": the error would keep the resource off the node even after its ban is lifted.
   */
  outcomeOf(callId: number, outcome: AgentOutcome): AgentOutcome {
    const isBlind = this.#blindProbes.delete(callId) && outcome.outcome === "error" && outcome.code === "not-installed";
    return isBlind ? { outcome: "state", state: "stopped" } : outcome;
  }

  /**
   * Call when the result of an operation is committed. After a stop, the instance no longer counts as placed. That
   * holds for a failed stop too: the node is then fenced, or the resource is blocked.
   */
  noted(instance: string, transitionKey: string): void {
    if (this.#stops.get(instance) !== transitionKey) return;
    this.#stops.delete(instance);
    this.#placed.delete(instance);
  }

  #withoutPasswords(parameters: Parameters): Parameters {
    const isPassword = (name: string, value: string): boolean =>
      !isSecretReference(value) &&
      (secretsInParameter(name, value, NO_NAMES).length > 0 || this.#deps.redact(value) !== value);
    const entries = Object.entries(parameters);
    return Object.fromEntries(entries.map(([name, value]) => [name, isPassword(name, value) ? WITHHELD : value]));
  }
}

function secretsIn(parameters: Parameters): string[] {
  return Object.values(parameters).flatMap((value) => referencedSecret(value) ?? []);
}
