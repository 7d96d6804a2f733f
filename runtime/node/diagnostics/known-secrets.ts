// Tracks the cluster's current and former secrets, so that every text can be redacted before it is logged, stored or
// searched.
//
// Secrets come from the configuration and its history, so a restart forgets none that the history still has. Elements
// are immutable and each is scanned once, so a change costs only what it touches.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { CibChange, PastChange } from "../../kernel/messages.ts";
import { embeddedPasswords } from "../../model/embedded-passwords.ts";
import {
  isDistinctive,
  secretsInEngine,
  secretsInParameter,
  secretsInRecipient,
  withoutMarked,
} from "../../model/secrets.ts";
import { Redactor } from "../../plugin-host/cib-support.ts";

/** After this many new secrets, those that have left the history are forgotten. */
const MAX_NEW_SECRETS = 10_000;
/** The same for the names of parameters and node attributes. */
const MAX_NEW_NAMES = 1_000;

export interface SecretStore {
  readonly cib: Element;
  readonly history: readonly PastChange[];
}

/** The names of the parameters that the agents of a configuration declare secret. */
export type SecretNames = (configuration: Element) => Promise<ReadonlySet<string>>;

/** An element's context in the document. */
interface Position {
  readonly inAlerts: boolean;
  readonly inParameters: boolean;
  readonly isPast: boolean;
}

export class KnownSecrets {
  #store: SecretStore | undefined;
  #secretNames: SecretNames | undefined;
  #configuration: Element | undefined;
  #redactor = new Redactor();
  #forgetAbove = MAX_NEW_SECRETS;
  #forgetNamesAbove = MAX_NEW_NAMES;
  #scanned = new WeakSet<Element | PastChange>();
  /** The names of the parameters that agents have declared secret. */
  readonly #declared = new Set<string>();
  /** The values of the cluster's secrets that this process has held. */
  readonly #stored = new Set<string>();
  /**
   * The names that each nvpair has had, by its id. A change in the history that sets only the value does not repeat the
   * name.
   */
  readonly #names = new Map<string, Set<string>>();
  /** Each agent in use, as an element without parameters. `isPast`: only the history names it. */
  readonly #agents = new Map<string, { readonly agent: Element; readonly isPast: boolean }>();

  /** Starts tracking the secrets of this store. */
  track(store: SecretStore): void {
    this.#store = store;
  }

  /**
   * Starts querying the agents for their secret parameters. Until they respond, secrets are recognised by the
   * parameter's name.
   */
  useSecretNames(secretNames: SecretNames): void {
    this.#secretNames = secretNames;
    this.#configuration = undefined;
  }

  /** Adds a value that the configuration only refers to. */
  addStored(value: string): void {
    if (this.#stored.has(value)) return;
    this.#stored.add(value);
    this.#addValue(value);
  }

  /** Removes known secrets and marked passwords. The result still fits into a message if the text did. */
  redact(text: string): string {
    this.#update();
    const redacted = withoutMarked(this.#redactor.redact(text));
    return text.length <= MESSAGE_LIMITS.textCharacters ? redacted.slice(0, MESSAGE_LIMITS.textCharacters) : redacted;
  }

  /**
   * Also queries the agents that only the history names. That starts their plugins, so use it only for texts about the
   * past.
   */
  async learnPast(): Promise<void> {
    this.#update();
    await this.#learn(true);
  }

  /**
   * Scans for new secrets if the configuration has changed. When too many have accumulated, it forgets all and scans
   * everything again, which drops those that have left the history.
   */
  #update(): void {
    const configuration = childNamed(this.#store?.cib, "configuration");
    if (configuration === this.#configuration) return;
    this.#configuration = configuration;

    const isFull = this.#redactor.size > this.#forgetAbove;
    if (isFull) {
      this.#redactor = new Redactor();
      for (const value of this.#stored) this.#addValue(value);
    }
    const startsOver = isFull || this.#names.size > this.#forgetNamesAbove;
    if (startsOver) {
      this.#scanned = new WeakSet();
      this.#names.clear();
    }

    this.#scan();
    if (isFull) this.#forgetAbove = this.#redactor.size + MAX_NEW_SECRETS;
    if (startsOver) this.#forgetNamesAbove = this.#names.size + MAX_NEW_NAMES;

    // Deferred out of the call that is being logged. An agent that fails is queried again at the next change.
    if (this.#secretNames !== undefined) setImmediate(() => this.#learn(false).catch(() => undefined));
  }

  async #learn(withPast: boolean): Promise<void> {
    const agents = [...this.#agents.values()].filter(({ isPast }) => withPast || !isPast).map(({ agent }) => agent);
    // Separately, so that a plugin that starts slowly does not hold up the others.
    await Promise.all(agents.map((agent) => this.#learnFrom(agent)));
  }

  async #learnFrom(agent: Element): Promise<void> {
    const names = (await this.#secretNames?.(agent)) ?? [];
    const before = this.#declared.size;
    for (const name of names) this.#declared.add(name);
    if (this.#declared.size === before) return;
    this.#scanned = new WeakSet();
    this.#scan();
  }

  #scan(): void {
    if (this.#configuration !== undefined)
      this.#scanElement(this.#configuration, { inAlerts: false, inParameters: false, isPast: false });
    const history = this.#store?.history ?? [];
    const unseen = history.slice(history.findLastIndex((change) => this.#scanned.has(change)) + 1);
    for (const change of unseen) this.#scanned.add(change);
    const changes = unseen.flatMap(({ patch }) => (patch ? [...patch.forth.changes, ...patch.back.changes] : []));
    // Created elements first, because they carry the names.
    for (const change of changes)
      if (change.operation === "create") this.#scanElement(change.element, positionOf(change));
    for (const change of changes) if (change.operation === "modify") this.#scanModified(change);
  }

  #scanModified(change: Extract<CibChange, { operation: "modify" }>): void {
    const { name = "", id = "" } = change.path.at(-1) ?? {};
    this.#scanAttributes(name, { ...change.set, id }, positionOf(change));
  }

  #scanElement(each: Element, above: Position): void {
    if (this.#scanned.has(each)) return;
    // Elements of the history are not marked as scanned: an undo can restore such an element, and its agent is then in
    // use again.
    if (!above.isPast && each.children.length > 0) this.#scanned.add(each);
    const position = {
      inAlerts: above.inAlerts || each.name === "alerts",
      inParameters: above.inParameters || each.name === "instance_attributes",
      isPast: above.isPast,
    };
    this.#noteAgent(each, above.isPast);
    this.#scanAttributes(each.name, each.attributes, position);
    for (const child of each.children) this.#scanElement(child, position);
  }

  #scanAttributes(tag: string, attributes: Element["attributes"], position: Position): void {
    const { id = "", name, value } = attributes;
    if (tag === "podman" || tag === "docker") this.#add(secretsInEngine(attributes));
    if (tag === "recipient" && value !== undefined) this.#add(secretsInRecipient(value));
    if (tag !== "nvpair" || !position.inParameters) return;
    const names = this.#names.get(id) ?? new Set();
    if (name !== undefined) this.#names.set(id, names.add(name));
    if (value === undefined) return;
    for (const knownName of names) this.#add(secretsInParameter(knownName, value, this.#declared));
    if (position.inAlerts) this.#add(secretsInRecipient(value));
  }

  #noteAgent({ name, attributes }: Element, isPast: boolean): void {
    if (name !== "primitive" && name !== "template" && name !== "alert") return;
    const key = JSON.stringify(["class", "provider", "type", "path"].map((attribute) => attributes[attribute]));
    if (!isPast || !this.#agents.has(key)) this.#agents.set(key, { agent: element(name, attributes), isPast });
  }

  #addValue(value: string): void {
    this.#add([value, ...embeddedPasswords(value)]);
  }

  #add(secrets: readonly string[]): void {
    for (const secret of secrets) if (isDistinctive(secret)) this.#redactor.add(secret);
  }
}

function positionOf({ path }: CibChange): Position {
  const isBelow = (tag: string): boolean => path.some(({ name }) => name === tag);
  return { inAlerts: isBelow("alerts"), inParameters: isBelow("instance_attributes"), isPast: true };
}
