// Invitations of members: while a token is valid, a new machine receives the key and the configuration, and is added to
// the roster. The secret stays on the node that issued the token. The replicated configuration names the one valid
// invitation, so a newer one or a new key revokes it everywhere.

import { randomBytes, randomUUID } from "node:crypto";
import { Compile } from "typebox/schema";
import { given } from "../kernel/objects.ts";
import type { NodeEntry } from "../model/node-list.ts";
import { keyStateOf, replacementOf, rosterOf } from "../model/records/roster.ts";
import { type AddressRequest, completeLinks, refuseOtherBackend } from "../node/config/addresses.ts";
import { readConfigText } from "../node/config/config.ts";
import { readKeyFile } from "../node/config/key.ts";
import { withNode, withNodes } from "../node/config/node-file.ts";
import { epochMs } from "../os/clock.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { SystoleError } from "../os/errors.ts";
import type { Log } from "../os/log.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import {
  JOIN_IDENTITY,
  type JoinRequest,
  type JoinResponse,
  joinRequestSchema,
  SECRET_BYTES,
} from "../protocol/joining.ts";
import type { JoinServer, Offer } from "./joining/server.ts";
import {
  addMember,
  clusterNodes,
  commit,
  existingNode,
  type MembersDeps,
  waitUntil,
  waitUntilWritten,
} from "./members.ts";

const isJoinRequest = Compile(joinRequestSchema);

export interface InvitationsDeps extends MembersDeps {
  readonly log: Pick<Log, "write">;
  readonly joinServer: JoinServer;
}

/** `id` identifies the invitation in the replicated configuration. `who` has issued it. */
interface Invitation {
  readonly id: string;
  readonly who: string;
  /** The node whose place the joining machine takes. */
  readonly replaces: string | undefined;
}

export class Invitations {
  readonly #deps: InvitationsDeps;
  /** Closes the open invitation. */
  #closeCurrent: (() => void) | undefined;
  /** Serializes invitations and joins. */
  readonly #enqueue = concurrencyLimit(1);

  constructor(deps: InvitationsDeps) {
    this.#deps = deps;
  }

  /** Issues a token, and revokes all earlier ones on every node. */
  invite(request: ApiParams<"invite">): Promise<ApiResult<"invite">> {
    return this.#enqueue(() => this.#open(request));
  }

  /** Shuts the node's present machine out, and issues a token for its replacement. */
  replace({ node, ...request }: ApiParams<"member-replace">): Promise<ApiResult<"member-replace">> {
    return this.#enqueue(async () => {
      refuseOtherBackend(this.#deps.config);
      refuseLoneSurvivor(this.#deps, existingNode(this.#deps, node));
      await commit(this.#deps, request.who, { command: "replace", node });
      return this.#open(request, node);
    });
  }

  close(): void {
    this.#closeCurrent?.();
    this.#closeCurrent = undefined;
  }

  async #open({ who, forMs }: ApiParams<"invite">, replaces?: string): Promise<ApiResult<"invite">> {
    const { log, joinServer, host } = this.#deps;
    const id = randomUUID();
    await commit(this.#deps, who, { command: "invite", invitation: id });
    this.close();

    const offer: Offer = {
      identity: JOIN_IDENTITY,
      secret: randomBytes(SECRET_BYTES),
      respond: (request, from) => this.#enqueue(() => this.#admit(checked(request), from, { id, who, replaces })),
    };
    const token = await joinServer.open(offer);
    const timer = setTimeout(() => this.close(), forMs).unref();
    // Close the port when the CIB no longer names this invitation. Security does not rest on this: the coordinator
    // refuses a revoked token even if this node has not seen the revocation.
    let wasCurrent = false;
    const changed = (): void => {
      const isCurrent = keyStateOf(host.cib).invitation === id;
      if (wasCurrent && !isCurrent) this.close();
      wasCurrent = isCurrent;
    };
    changed();
    const stopListening = host.events.listen({ changed });
    this.#closeCurrent = () => {
      clearTimeout(timer);
      stopListening();
      joinServer.withdraw(offer);
    };
    log.write("info", `New machines may join for ${Math.round(forMs / 60_000)} minutes (${who}).`, { code: "invited" });
    return { token, untilEpochMs: epochMs() + forMs };
  }

  /**
   * Adds the calling machine as a new node, or in place of the replaced one, and returns the key and its configuration
   * file. In a cluster with one link, its address defaults to `from`, from which it has called.
   */
  async #admit({ node, links }: JoinRequest, from: string, invitation: Invitation): Promise<JoinResponse> {
    const { config } = this.#deps;
    const wanted = config.self.links.length;
    const newLinks = links.length === 0 && wanted === 1 ? [{ address: from }] : links;
    if (newLinks.length !== wanted) {
      const example = config.self.links.map(({ address }) => address).join(" and ");
      const text = `The nodes of ${config.cluster} have ${wanted} addresses each (this one: ${example}). Give those of the new machine in the same order, each with --address.`;
      throw new SystoleError("members-refused", text);
    }
    const { id, who, replaces } = invitation;
    const joining = { name: replaces ?? node, links: newLinks };
    if (replaces === undefined) await addMember(this.#deps, { who, node: joining }, id);
    else await this.#takeOver(joining, invitation);

    const generation = this.#generationOf(joining.name);
    const text = withNodes(readConfigText(config.file), clusterNodes(this.#deps));
    const key = Buffer.from(readKeyFile(config.keyFile)).toString("hex");
    return { cluster: config.cluster, key, config: withNode(text, joining.name), ...given({ generation }) };
  }

  async #takeOver(joining: AddressRequest, { id: invitation, who }: Invitation): Promise<void> {
    const { id, name, links } = existingNode(this.#deps, joining.name);
    const before = this.#generationOf(name);

    await commit(this.#deps, who, { command: "replace", node: name, links: completeLinks(joining, links), invitation });
    if (!(await waitUntil(() => this.#generationOf(name) !== before)))
      throw new SystoleError("members-refused", `${name} has changed meanwhile. See "systole events".`);
    await waitUntilWritten(this.#deps, id);
  }

  /** A number that grows with each replacement of the node's machine. Undefined if it was never replaced. */
  #generationOf(name: string): number | undefined {
    const roster = rosterOf(this.#deps.host.cib);
    return roster && replacementOf(roster, existingNode(this.#deps, name).id)?.generation;
  }
}

/**
 * Refuses a replacement on one of two nodes without quorum. Only the operator can give it quorum, so the error says
 * how.
 */
function refuseLoneSurvivor(deps: MembersDeps, { id, name }: NodeEntry): void {
  const { standing } = deps.host;
  if (standing?.established !== true || standing.primary || clusterNodes(deps).length !== 2) return;
  if (standing.view.members.some((member) => member.id === id)) return;

  const how = `If ${name} is lost for good, make sure that it is off, run "systole fence confirm ${name}", and repeat this command with --accept-loss`;
  const text = `This node cannot change the cluster alone, so nothing was changed. ${how}: this discards changes that only ${name} has.`;
  throw new SystoleError("members-refused", text);
}

function checked(request: unknown): JoinRequest {
  if (isJoinRequest.Check(request)) return request;
  throw new SystoleError("request-invalid", "This release does not understand the join request.");
}
