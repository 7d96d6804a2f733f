// Admits the machine of a remote or guest node with a token, and revokes its key. Nothing here can reach the cluster
// key.
//
// The machine generates its own key and starts its daemon first. Only when this member has reached that daemon does one
// change store the key, spend the token and enable the connection. So a join that fails halfway changes nothing in the
// cluster, and causes no failure and no fence.

import { randomBytes, randomUUID } from "node:crypto";
import { Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { type RemoteNode, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { startEdits, stopEdits } from "../../model/edits/resource.ts";
import { didYouMean } from "../../model/nearest.ts";
import { NAME } from "../../model/node-list.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { invitationEdits, invitationOf } from "../../model/records/remote-access.ts";
import type { NodeHost } from "../../node/node-host.ts";
import type { RemoteKeys } from "../../node/remote/keys.ts";
import { epochMs } from "../../os/clock.ts";
import { hasCode, orThrow, refused, SystoleError } from "../../os/errors.ts";
import { poll } from "../../os/poll.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import {
  type RemoteJoinResponse,
  remoteJoinIdentity,
  remoteJoinRequestSchema,
  SECRET_BYTES,
} from "../../protocol/joining.ts";
import { activeResources } from "../../services/controller/status/history.ts";
import { isConnected, isUnseen, ownerOf, remoteState } from "../../services/remote/node-state.ts";
import { operatorEvent } from "../operator-actions.ts";
import type { JoinServer, Offer } from "./server.ts";

/** How long a join waits for the node to come online. The connection is probed on every member before it starts. */
const ONLINE_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 50;

const isRequest = Compile(remoteJoinRequestSchema);

export interface RemoteInvitationsDeps {
  readonly host: Pick<NodeHost, "cib" | "standing" | "request" | "emit">;
  readonly config: {
    readonly cluster: string;
    readonly self: { readonly name: string };
    readonly nodes: readonly { readonly id: number; readonly name: string }[];
  };
  readonly remoteKeys: Pick<RemoteKeys, "set" | "revoke" | "commit">;
  readonly joinServer: Pick<JoinServer, "open" | "withdraw">;
}

interface Invitation {
  readonly id: string;
  readonly node: string;
  readonly who: string;
}

export class RemoteInvitations {
  readonly #deps: RemoteInvitationsDeps;
  /** Closes the invitation that this member has issued, by node. */
  readonly #closers = new Map<string, () => void>();
  readonly #closing = new AbortController();

  constructor(deps: RemoteInvitationsDeps) {
    this.#deps = deps;
  }

  async invite({ who, node, forMs }: ApiParams<"remote-invite">): Promise<ApiResult<"remote-invite">> {
    const { host, remoteKeys, joinServer } = this.#deps;
    const invitation = { id: randomUUID(), node, who };
    const untilEpochMs = Math.round(epochMs() + forMs);
    await remoteKeys.commit(who, `The remote node ${node} is invited.`, (cib) => {
      const isNew = awaitsConnection(cib, invitableNode(cib, node));
      const record = invitationEdits(cib, node, { id: invitation.id, untilEpochMs });
      return [...record, ...(isNew ? orThrow(stopEdits(cib, node)).edits : [])];
    });

    const secret = randomBytes(SECRET_BYTES);
    const identity = remoteJoinIdentity(secret);
    const offer: Offer = { identity, secret, respond: (request) => this.#respond(request, invitation) };
    const token = await joinServer.open(offer);
    const close = (): void => {
      clearTimeout(timer);
      joinServer.withdraw(offer);
      this.#closers.delete(node);
    };
    const timer = setTimeout(close, forMs).unref();
    this.#closers.get(node)?.();
    this.#closers.set(node, close);

    host.emit(operatorEvent(`${who} has invited the remote node ${node}`));
    return { token, untilEpochMs };
  }

  async revoke({ who, node }: ApiParams<"remote-revoke">): Promise<ApiResult<"remote-revoke">> {
    const { host, remoteKeys } = this.#deps;
    let changed = false;
    await remoteKeys.revoke(node, who, (cib) => {
      const hasKey = remoteKeyRecords(cib).has(node);
      if (hasKey) refuseUnlessDown(cib, node);
      const edits = invitationEdits(cib, node, undefined);
      changed = hasKey || edits.length > 0;
      return edits;
    });

    this.#closers.get(node)?.();
    if (changed) host.emit(operatorEvent(`${who} has revoked the key of the remote node ${node}`));
    return { changed };
  }

  close(): void {
    this.#closing.abort();
    for (const close of [...this.#closers.values()]) close();
  }

  /** Answers the joining machine, which calls twice: to learn its name and port (`describe`), and then with its key. */
  async #respond(request: unknown, invitation: Invitation): Promise<RemoteJoinResponse> {
    const { host, config } = this.#deps;
    if (!isRequest.Check(request))
      throw new SystoleError("request-invalid", "This release does not understand the join request.");

    const node = invitedNode(host.cib, invitation);
    if (request.step === "describe") return { cluster: config.cluster, node: node.name, port: node.port };

    try {
      await this.#admit(node, Buffer.from(request.key, "hex"), invitation);
    } catch (error) {
      if (hasCode(error, "unknown")) return { refused: error.message, isUncertain: true };
      throw error;
    }

    const isAttached = () => ownerOf(host.cib, node.name) !== undefined;
    return {
      isOnline: (await poll(isAttached, { intervalMs: POLL_INTERVAL_MS, timeoutMs: ONLINE_TIMEOUT_MS })) === true,
    };
  }

  async #admit(node: RemoteNode, key: Uint8Array, invitation: Invitation): Promise<void> {
    const { host, config, remoteKeys } = this.#deps;
    const { name, server = name, port } = node;
    const { who } = invitation;

    // Most clusters have no remote nodes, and need not load TLS.
    const { dial } = await import("../../node/remote/tls.ts");
    const link = await dial({ node: name, server, port }, { cluster: config.cluster, key }, this.#closing.signal);
    if (typeof link === "string") {
      const how = `Check that this is the address of ${name}, that no other program has this port, and that the firewall admits all members`;
      throw refused(
        "no-answer",
        `${config.self.name} does not reach the daemon at ${server} port ${port}: ${link}. ${how}.`,
      );
    }
    link.destroy();

    // Clean up the connection resource: its starts that failed for lack of a key would ban it.
    if (awaitsConnection(host.cib, node)) {
      const outcome = await host.request({ id: randomUUID(), request: "cleanup", resource: name, who });
      if (outcome.outcome === "refused") throw refused({ relayed: outcome.code }, outcome.reason);
    }

    await remoteKeys.set(name, key, who, (cib): readonly CibEdit[] => {
      const isNew = awaitsConnection(cib, invitedNode(cib, invitation));
      return [...invitationEdits(cib, name, undefined), ...(isNew ? orThrow(startEdits(cib, name)).edits : [])];
    });
    this.#closers.get(name)?.();
    host.emit(operatorEvent(`The remote node ${name} has a new key, by an invitation of ${who}`));
  }
}

/**
 * Whether this is a remote node without a key, whose connection stays disabled until it has joined. A guest's
 * connection is implicit, and the scheduler leaves it out until there is a key.
 */
function awaitsConnection(cib: Element, { name, kind }: RemoteNode): boolean {
  return kind === "remote" && !remoteKeyRecords(cib).has(name);
}

function invitableNode(cib: Element, name: string): RemoteNode {
  const nodes = remoteNodes(cib);
  const node = nodes.get(name);
  if (node === undefined) {
    const hint = didYouMean(name, [...nodes.keys()]) || ` To create it: systole remote add ${name}`;
    throw refused("not-found", `There is no remote or guest node ${name}.${hint}`);
  }
  if (node.kind === "bundle")
    throw refused("refused", `${name} is a replica of ${node.bundle}, and needs no invitation.`);
  if (new RegExp(NAME).test(name)) return node;

  const rule = 'up to 64 letters, digits, ".", "_" and "-", with a letter or digit at both ends';
  throw new SystoleError("usage", `"${name}" cannot be the name of a node. Use ${rule}.`);
}

/** The node of a valid invitation. The replicated configuration decides, so a revocation on any member counts. */
function invitedNode(cib: Element, { id, node }: Invitation): RemoteNode {
  if (invitationOf(cib, node)?.id === id) return invitableNode(cib, node);
  throw refused("refused", `This token is used or revoked. Create a new one: systole remote invite ${node}`);
}

/**
 * Refuses to revoke a key unless the node is known to be down. Without the key, nothing could stop what the node runs,
 * and the loss of its connection would get it fenced.
 */
function refuseUnlessDown(cib: Element, node: string): void {
  const { fencingEnabled, startupFencing } = propertiesOf(cib, lastWritten(cib));
  const state = remoteState(cib, node);
  const configured = remoteNodes(cib).get(node);
  const active = activeResources(cib, node);

  const refusal = (text: string) => refused("needed", `The key was not revoked: ${node} ${text}`);
  const fence = `Run "systole fence ${node}", or make sure that it is off and run "systole fence confirm ${node}".`;
  if (isConnected(state))
    throw refusal(
      `is connected. Stop it first: systole resource stop ${configured?.bundle ?? configured?.host ?? node}`,
    );
  if (active.length > 0) throw refusal(`may still run ${active.join(", ")}. ${fence}`);
  if (configured?.kind !== "remote" || !fencingEnabled) return;

  // It was expected to be online, and is not connected.
  if (state?.attributes["expected"] === "member") throw refusal(`is lost, and not fenced yet. ${fence}`);
  if ((state === undefined || isUnseen(state)) && startupFencing)
    throw refusal(`has not been seen since the cluster started. ${fence}`);
}
