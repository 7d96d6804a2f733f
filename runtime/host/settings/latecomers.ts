// Nodes that were away while the list of nodes changed. They come back with the old one, and no view can have them in it that has somebody whom
// they do not know. So a member tells the present list to whom it hears and does not have in its view.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { Standing } from "../../kernel/messages.ts";
import type { NodeList } from "../../model/node-list.ts";
import type { NodeConfig } from "../config.ts";
import type { PulseLink } from "../pulse-link.ts";
import type { Configured } from "../schema/configured.ts";
import type { SettingsStep } from "../schema/settings.ts";
import { listOf, listText } from "./node-file.ts";

/** Who only joins is a member before. */
const TELL_EVERY_MS = 3_000;

/** What it takes. */
export interface LatecomersParts {
  readonly config: NodeConfig;
  readonly pulse: Pick<PulseLink, "teach" | "takesPeers">;
  readonly standing: () => Standing | undefined;
  readonly take: (step: SettingsStep) => Promise<string | undefined>;
  /** For members that were away while the list changed. */
  readonly renewal: () => SettingsStep | undefined;
  /** Has another member take a step; why it has not, or undefined. */
  readonly ask: (member: NodeId, step: SettingsStep) => Promise<unknown>;
  readonly log: (text: string) => void;
}

/** Both sides: the member that tells, and the node that was away. */
export class Latecomers {
  readonly #parts: LatecomersParts;
  readonly #timer: NodeJS.Timeout;
  /** Their lives, when it looked last. */
  #members = new Map<NodeId, Incarnation>();

  constructor(parts: LatecomersParts) {
    this.#parts = parts;
    this.#timer = setInterval(() => this.#tell(), TELL_EVERY_MS);
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** A member with an old list would keep those out whom it does not know. */
  #renewMembers(): void {
    const { config, standing, renewal, ask } = this.#parts;
    const lives = standing()?.view.members.filter(({ id }) => id !== config.self.id) ?? [];
    const present = new Map(lives.map(({ id, incarnation }) => [id, incarnation]));
    const step = renewal();
    for (const [id, incarnation] of step === undefined ? [] : present) {
      if (step === undefined || this.#members.get(id) === incarnation) continue;
      void ask(id, step).then((unwilling) => unwilling === undefined || this.#members.delete(id));
    }
    this.#members = present;
  }

  #tell(): void {
    this.#renewMembers();
    const { config, pulse, standing } = this.#parts;
    const now = standing();
    if (now?.primary !== true || !now.established || now.coordinator !== config.self.id || !pulse.takesPeers) return;
    if (now.view.members.length < config.nodes.length) pulse.teach(listOf(config.nodes));
  }

  /** A member has told this node its list. Only who is outside of the cluster takes it. */
  async taught(nodes: NodeList): Promise<void> {
    const { config, standing, take, log } = this.#parts;
    if (standing()?.primary === true || listText(nodes, "") === listText(listOf(config.nodes), "")) return;
    const problem = await take({ what: "nodes", step: "take", nodes });
    const names = nodes.map(({ name }) => name).join(", ");
    log(
      problem === undefined
        ? `The cluster has other nodes than before: ${names}. ${config.file} says so now, too.`
        : `The cluster has other nodes than ${config.file} says: ${names}. This node could not take them over: ${problem}.`,
    );
  }
}

/** The list in pieces that fit into a datagram. */
export function piecesOf(nodes: NodeList, incarnation: number): Configured[] {
  return nodes.map((node, index) => ({ type: "configured", incarnation, index, of: nodes.length, node }));
}

/** Puts the pieces of one sender together again. */
export class ListInPieces {
  #nodes: (NodeList[number] | undefined)[] = [];
  #incarnation = 0;

  /** The list, when it is whole. */
  add({ incarnation, index, of, node }: Configured): NodeList | undefined {
    if (incarnation !== this.#incarnation || this.#nodes.length !== of || index === 0)
      this.#nodes = Array.from({ length: of });
    this.#incarnation = incarnation;
    if (index < of) this.#nodes[index] = node;
    const known = this.#nodes.filter((one) => one !== undefined);
    return known.length === of ? known : undefined;
  }
}
