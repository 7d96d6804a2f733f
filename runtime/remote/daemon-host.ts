// Drives the state machine of a remote node's daemon. It feeds the machine its inputs, and performs its effects on the
// links to members, the plugin host, the watchdog and the disk.

import { hash } from "node:crypto";
import type { Duplex } from "node:stream";
import { sanitizeMessage } from "../kernel/cib/content.ts";
import { Driver } from "../kernel/driver.ts";
import type { Machine } from "../kernel/machine.ts";
import { given } from "../kernel/objects.ts";
import { withoutMarked } from "../model/secrets.ts";
import { Link, type LinkHandlers } from "../node/remote/link.ts";
import { trialRunner } from "../node/rpc/plugin-trial.ts";
import type { Log } from "../os/log.ts";
import { announceAddresses } from "../os/neighbours.ts";
import { realTimers } from "../os/timers.ts";
import { watchNetwork } from "../os/watch/network.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { outcomeOf } from "../plugin-host/mod.ts";
import { type FromDaemon, type FromOwner, ownerCodec } from "../protocol/remote/messages.ts";
import { ADDRESS_WAIT_MS, findingFor, type LinkParams, type LinkResult } from "../protocol/remote/methods.ts";
import type { PluginCall } from "../services/calls.ts";
import type { DaemonEffect, DaemonInput, LinkId, RemoteAttribute } from "../services/remote/contract.ts";
import { lockCib, type RemoteCluster } from "./cluster.ts";
import type { Owner } from "./owner.ts";
import type { OwnershipFile } from "./ownership-file.ts";
import type { DaemonWatchdog } from "./watchdog.ts";

export interface DaemonEnd {
  readonly code: number;
  readonly text: string;
}

export interface DaemonHostDeps {
  readonly node: string;
  readonly machine: Machine<DaemonInput, DaemonEffect>;
  readonly plugins: PluginHost;
  readonly owner: Owner;
  readonly cluster: RemoteCluster;
  readonly ownershipFile: Pick<OwnershipFile, "save">;
  readonly watchdog: DaemonWatchdog;
  readonly log: Log;
  readonly onBug: (error: unknown) => void;
  /** Called when the last link has closed after an exit. */
  readonly onEnd: (end: DaemonEnd) => void;
}

interface Connection {
  readonly link: Link<FromOwner, FromDaemon>;
  /** The name that the member has given. */
  member?: string;
}

export function redactReason(text: string): string {
  return sanitizeMessage(withoutMarked(text));
}

/**
 * Resolves when the digest of the addresses differs from the known one, or with `known` after a timeout. The member
 * that owns the node searches the addresses for virtual IPs that should not be there.
 */
function awaitAddresses(known: LinkParams<"addresses">): Promise<LinkResult<"addresses">> {
  return new Promise((resolve) => {
    const respond = (result: LinkResult<"addresses">): void => {
      clearTimeout(timer);
      unsubscribe();
      resolve(result);
    };

    const timer = setTimeout(() => respond(known), ADDRESS_WAIT_MS).unref();
    const unsubscribe = watchNetwork(({ addresses }) => {
      const digest = hash("sha256", JSON.stringify(addresses));
      if (digest !== known.digest) respond({ digest, addresses });
    });
  });
}

export class DaemonHost {
  readonly #deps: DaemonHostDeps;
  readonly #driver: Driver<DaemonInput, DaemonEffect>;
  readonly #connections = new Map<LinkId, Connection>();
  readonly #handlers: LinkHandlers;
  #lastId = 0;
  #ownerId: LinkId | undefined;
  #end: DaemonEnd | undefined;

  constructor(deps: DaemonHostDeps) {
    const { machine, plugins, onBug, node: nodeName } = deps;
    this.#deps = deps;
    this.#driver = new Driver({ machine, perform: (effect) => this.#perform(effect), onBug, timers: realTimers });

    this.#handlers = {
      addresses: awaitAddresses,
      announce: ({ addresses }) => announceAddresses(addresses),
      proof: trialRunner((trial) => plugins.trust.prove(trial)),
      "detailed-preflight": async (call) =>
        findingFor(call, await plugins.preflight(call).finally(() => this.#forgetSecrets(call.resource.id))),
      stray: (call) => plugins.findStray(call).finally(() => this.#forgetSecrets(call.resource.id)),
      "detailed-survey": async ({ files, ...call }) => {
        const survey = await plugins.survey(call, files).finally(() => this.#forgetSecrets(call.resource.id));
        return survey === undefined ? {} : { survey };
      },
      output: async ({ query, units }) => {
        const { awaitOutput } = await import("../node/rpc/output.ts");
        return await awaitOutput(query, { plugins, nodeName, cib: () => lockCib([]), redact: withoutMarked }, units);
      },
    };
  }

  /** The member that owns the node, while it is connected. */
  get member(): string | undefined {
    return this.#ownerId === undefined ? undefined : this.#connections.get(this.#ownerId)?.member;
  }

  input(input: DaemonInput): void {
    this.#driver.input(input);
  }

  setAttribute(attribute: RemoteAttribute): void {
    this.#deps.cluster.noteWrite(attribute);
    this.input({ type: "attribute", ...attribute });
  }

  /** Takes a connection whose peer has the node's key. */
  accept(socket: Duplex): void {
    if (this.#end !== undefined) {
      socket.destroy();
      return;
    }

    const id = ++this.#lastId;
    const link: Connection["link"] = new Link(socket, {
      codec: ownerCodec,
      handlers: () => (id === this.#ownerId ? this.#handlers : {}),
      onMessage: (message: FromOwner) => this.#receive(id, connection, message),
      onClose: (reason) => {
        this.#deps.log.write("debug", `The link to ${connection.member ?? "a member"} has ended: ${reason}.`);
        this.#connections.delete(id);
        this.input({ type: "link-closed", link: id });
        this.#endIfClosed();
      },
    });
    const connection: Connection = { link };
    this.#connections.set(id, connection);
  }

  #receive(id: LinkId, connection: Connection, message: FromOwner): void {
    const { plugins, owner, cluster } = this.#deps;
    switch (message.type) {
      case "plugins":
        if (id !== this.#ownerId) break;
        owner.use(connection.link);
        cluster.useRecords(message.lock);
        plugins.trust.lockChanged(lockCib(message.lock));
        plugins.keepReady(message.agents.map((name) => ({ kind: "resource-agent", name })));
        break;
      case "own-attributes":
      case "operation-parameters":
        if (id !== this.#ownerId) break;
        for (const change of cluster.update(message)) this.input({ type: "attribute-changed", ...change });
        break;
      default:
        if (message.type === "attach") connection.member = message.owner;
        if (message.type === "pong" && id === this.#ownerId) owner.confirmLink();
        this.input({ type: "link-message", link: id, message });
    }
  }

  #perform(effect: DaemonEffect): void {
    const { plugins, owner, cluster, ownershipFile, watchdog, log, onBug } = this.#deps;
    switch (effect.type) {
      case "link-send":
        this.#connections.get(effect.link)?.link.send(effect.message);
        break;
      case "link-close":
        this.#connections.get(effect.link)?.link.close("the daemon has closed it");
        break;
      case "owner-link":
        this.#ownerId = effect.link;
        owner.use(undefined);
        cluster.ownerChanged();
        break;
      case "save-ownership": {
        const { epoch } = effect.ownership;
        const saved = ownershipFile.save(effect.ownership);
        saved.then((problem) => this.input({ type: "ownership-saved", epoch, ...given({ problem }) }), onBug);
        break;
      }
      case "arm-watchdog":
        this.input({ type: "watchdog-device", device: watchdog.arm(effect.timeoutMs) });
        break;
      case "feed-watchdog":
        watchdog.feed();
        break;
      case "disarm-watchdog":
        watchdog.disarm();
        break;
      case "plugin-call":
        this.#call(effect).catch(onBug);
        break;
      case "plugin-abort":
        plugins.abort(effect.kind, effect.id, effect.why);
        break;
      case "log": {
        const { type: _, severity, text, ...coding } = effect;
        log.write(severity === "warning" ? "warn" : severity, text, coding);
        break;
      }
      case "exit":
        this.#end = effect;
        for (const { link } of this.#connections.values()) link.close("the daemon exits");
        this.#endIfClosed();
        break;
    }
  }

  async #call(request: PluginCall<"resource-agent">): Promise<void> {
    const { resource, intervalMs } = request.call;
    this.input(await outcomeOf(this.#deps.plugins, request, redactReason));
    if (intervalMs === 0) this.#forgetSecrets(resource.id);
  }

  #forgetSecrets(resource: string): void {
    const { plugins, cluster } = this.#deps;
    cluster.forgetSecrets(resource, () => plugins.startedResources().some(({ id }) => id === resource));
  }

  #endIfClosed(): void {
    if (this.#end !== undefined && this.#connections.size === 0) this.#deps.onEnd(this.#end);
  }
}
