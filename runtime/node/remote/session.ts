// Serves the daemon of one remote node while this member owns the node (holds its connection). It checks all that the
// daemon sends, because a remote machine is not trusted.
//
// The node's entitlements (entitlements.ts) say which secrets and shared records it may have.

import { checkRecordValue } from "../../../sdk/grants/record-value.ts";
import { sanitizeMessage } from "../../kernel/cib/content.ts";
import { EVENT_CODES, type EventCode } from "../../kernel/event-codes.ts";
import { given } from "../../kernel/objects.ts";
import { secretReference, setCommand } from "../../model/records/cluster-secrets.ts";
import { secretsInParameter } from "../../model/secrets.ts";
import { nowMs } from "../../os/clock.ts";
import { isErrorCode } from "../../os/errors.ts";
import type { ClusterView, FetchedBundle } from "../../plugin-host/contracts.ts";
import type { EventMessage, FromDaemon, FromOwner } from "../../protocol/remote/messages.ts";
import type { LinkParams, LinkResult } from "../../protocol/remote/methods.ts";
import type { UntimedEvent } from "../../services/node-events.ts";
import type { DaemonMessage, OwnerMessage, RemoteAttribute } from "../../services/remote/contract.ts";
import { type EntitlementDeps, Entitlements } from "./entitlements.ts";
import type { LinkHandlers } from "./link.ts";
import { attributeRefusal } from "./own-attributes.ts";
import { writeOnce } from "./record-writes.ts";
import type { ReplicaContainersDeps } from "./replica-containers.ts";
import { attributesOf, ViewPublisher } from "./view.ts";

/** How many of a daemon's events are recorded. The daemon's own log has all of them. */
export const EVENT_LIMIT = { count: 30, periodMs: 60_000 } as const;

/**
 * The event codes that a daemon may use: those of a plugin host. With other codes, a remote node could forge the record
 * of a fence or a failover.
 */
const PLUGIN_CODE = /^(?:plugins?-.*|permission-denied|not-sandboxed|secret-missing)$/;

/** The remote node on whose behalf a tool runs. */
export interface ToolCaller {
  readonly node: string;
  readonly entitlements: Pick<Entitlements, "covers">;
}

export interface SessionDeps extends EntitlementDeps {
  readonly cluster: ClusterView;
  readonly emit: (event: UntimedEvent) => void;
  readonly secretValue: (name: string) => Promise<string | undefined>;
  readonly content: (digest: string) => Promise<Uint8Array | undefined>;
  readonly replicaAccess: ReplicaContainersDeps["accessOf"];
  readonly bundle: (sha512: string) => Promise<FetchedBundle>;
  readonly replaceRecord: (
    resource: string,
    expected: string | undefined,
    value: string,
    node: string,
  ) => Promise<boolean>;
  readonly runTool: (params: LinkParams<"tool">, caller: ToolCaller) => Promise<LinkResult<"tool">>;
}

export class RemoteSession {
  readonly handlers: LinkHandlers;
  readonly entitlements: Entitlements;
  readonly #node: string;
  readonly #deps: SessionDeps;
  readonly #send: (message: FromOwner) => void;
  readonly #view: ViewPublisher;
  /** The node's attributes: those in the CIB at the start of the session, with the node's writes since. */
  readonly #attributes: Map<string, string>;
  #events = { endMs: 0, count: 0 };

  constructor(node: string, deps: SessionDeps, send: (message: FromOwner) => void) {
    this.#node = node;
    this.#deps = deps;
    this.#send = send;
    this.entitlements = new Entitlements(node, deps);
    this.#view = new ViewPublisher(node, send);
    this.#attributes = attributesOf(deps.cib(), node);
    this.handlers = this.#createHandlers();
  }

  /** Call when the node is attached, and after each change of the CIB. */
  changed(): void {
    this.#view.changed(this.#deps.cib());
  }

  send(message: OwnerMessage): void {
    // "noted": the result of an operation is committed to the CIB.
    if (message.type === "noted") this.entitlements.noted(message.resource, message.transitionKey);
    if (message.type !== "call") {
      this.#send(message);
      return;
    }

    // Update the daemon's view first: the node machine may act on a change of the CIB before `changed` has been called
    // for it.
    this.changed();
    this.#view.beforeCall(this.#deps.cib(), message.call.resource.id);
    this.#send(this.entitlements.admit(message));
  }

  /** Returns the message as the node machine may see it, if at all. */
  receive(message: FromDaemon): DaemonMessage | undefined {
    switch (message.type) {
      case "event":
        this.#record(message);
        return undefined;
      case "attribute":
        return this.#admitAttribute(message) ? message : undefined;
      case "diagnosis":
        return { ...message, text: this.#clean(message.text) };
      case "outcome": {
        const outcome = this.entitlements.outcomeOf(message.id, message.outcome);
        const { reason } = outcome;
        return { ...message, outcome: reason === undefined ? outcome : { ...outcome, reason: this.#clean(reason) } };
      }
      default:
        return message;
    }
  }

  #clean(text: string): string {
    return sanitizeMessage(this.#deps.redact(text));
  }

  #admitAttribute({ name, value }: RemoteAttribute): boolean {
    const text = attributeRefusal(this.#attributes, name, value);
    if (text !== undefined) this.#record({ kind: "denied", code: "permission-denied", severity: "warning", text });
    else if (value === null) this.#attributes.delete(name);
    else this.#attributes.set(name, value);
    return text === undefined;
  }

  #record({ kind, code, severity, text, resource }: Omit<EventMessage, "type">): void {
    const atMs = nowMs();
    if (atMs >= this.#events.endMs) this.#events = { endMs: atMs + EVENT_LIMIT.periodMs, count: 0 };
    this.#events.count += 1;
    if (this.#events.count > EVENT_LIMIT.count) return;

    const node = this.#node;
    const rest = this.#events.count < EVENT_LIMIT.count ? "" : ` Further events of this minute are only in its log.`;
    const subject = given({ node, resource: resource && sanitizeMessage(resource) });
    this.#deps.emit({
      kind,
      code: eventCode(code),
      severity,
      text: `${node}: ${this.#clean(text)}${rest}`,
      ...subject,
    });
  }

  #refuse(what: string, resource: string): never {
    throw new Error(`${resource} may not run on ${this.#node}, or does not use ${what}, so that node does not get it.`);
  }

  #requireRecord(resource: string): void {
    if (!this.entitlements.covers(resource)) this.#refuse("a shared record", resource);
  }

  async #replaceRecord({ resource, expected, value }: LinkParams<"replace-record-once">) {
    this.#requireRecord(resource);
    checkRecordValue(value);
    return { isReplaced: await this.#deps.replaceRecord(resource, expected, value, this.#node) };
  }

  #createHandlers(): LinkHandlers {
    const { cluster, secretValue, bundle, runTool } = this.#deps;
    return {
      nodes: ({ resource }) => ({ nodes: cluster.nodes(resource) }),
      instances: ({ resource }) => ({ instances: cluster.instances(resource) }),
      attribute: ({ node, name }) => {
        const value = cluster.attribute(node, name);
        return value === undefined || secretsInParameter(name, value, new Set()).length > 0 ? {} : { value };
      },
      record: ({ resource }) => {
        this.#requireRecord(resource);
        return given({ value: cluster.record?.(resource) });
      },
      "replace-record-once": (params) => writeOnce(this.#node, params, () => this.#replaceRecord(params)),
      secret: async ({ name, resource }) => {
        if (!this.entitlements.coversSecret(name, resource)) this.#refuse(secretReference(name), resource);
        const secret = await secretValue(name);
        if (secret === undefined) throw new Error(`${secretReference(name)} has no value. Run "${setCommand(name)}".`);
        return { secret };
      },
      content: async ({ resource, digest }) => {
        if (!this.entitlements.coversContent(digest, resource)) this.#refuse("that file", resource);
        return given({ content: await this.#deps.content(digest) });
      },
      replica: async ({ resource }) => {
        if (!this.entitlements.isPlaced(resource)) this.#refuse("the key of a replica", resource);
        return given({ access: await this.#deps.replicaAccess(resource) });
      },
      bundle: async ({ sha512 }) => {
        const bytes = await bundle(sha512);
        if (bytes === "fetching") throw new Error("The bundle has not arrived from the other members yet.");
        return given({ bytes });
      },
      tool: (params) => runTool(params, { node: this.#node, entitlements: this.entitlements }),
    };
  }
}

function eventCode(code: string): EventCode {
  if (!PLUGIN_CODE.test(code)) return "plugin-report";
  return isErrorCode(code) ? code : (EVENT_CODES.find((known) => known === code) ?? "plugin-report");
}
