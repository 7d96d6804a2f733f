// Which nodes could be fenced, as all members of the view see it: who is asked asks the others, and each reads for itself.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { MachineIdentity } from "../../os/machine-identity.ts";
import type { PowerMessage, PowerReading } from "../../protocol/peer/power-status.ts";
import { LOOK_TIMEOUT_MS } from "../fencing/power-check.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** Beyond the time of a look. */
const GRACE_MS = 5_000;

/** What it takes. */
export interface PowerExchangeOptions {
  readonly self: NodeId;
  readonly send: (to: NodeId, message: PowerMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  readonly isTooOld?: (peer: NodeId) => boolean;
  /** This machine. */
  readonly machine: MachineIdentity;
  /** Reads from this node. */
  readonly read: () => Promise<readonly PowerReading[]>;
}

/** What one member has read; undefined when it did not answer. */
export interface PowerView {
  readonly from: NodeId;
  readonly readings: readonly PowerReading[] | undefined;
  /** Which machine it runs on, as it says itself. */
  readonly self: MachineIdentity;
}

/** Asks other nodes for readings, and answers them. */
export class PowerExchange {
  readonly #options: PowerExchangeOptions;
  readonly #questions: PeerQuestions<Omit<PowerView, "from">>;
  /** What was told before the powers that belong to it. */
  readonly #machines = new Map<NodeId, PowerMessage & { readonly type: "machines-given" }>();

  constructor(options: PowerExchangeOptions) {
    this.#options = options;
    this.#questions = new PeerQuestions(options.isTooOld);
  }

  /** By id of the node that has read. Never rejects. */
  async ask(): Promise<readonly PowerView[]> {
    const { self, send, peers, read, machine } = this.#options;
    const asked = peers().map(async (from) => {
      const wanted = (request: number): void => send(from, { type: "powers-wanted", request });
      const view = await this.#questions.ask(from, LOOK_TIMEOUT_MS + GRACE_MS, wanted);
      return { from, ...(view ?? { readings: undefined, self: {} }) };
    });
    const views = await Promise.all([...asked, read().then((readings) => ({ from: self, readings, self: machine }))]);
    return views.sort((one, other) => one.from - other.from);
  }

  /** A message of another node. */
  async hear(from: NodeId, message: PowerMessage): Promise<void> {
    switch (message.type) {
      case "machines-given":
        this.#machines.set(from, message);
        return;
      case "powers-given": {
        const told = this.#machines.get(from);
        this.#machines.delete(from);
        const { self, known } = told?.request === message.request ? told : { self: {}, known: [] };
        const readings = message.readings.map((reading) => {
          const about = known.find(({ node, device }) => node === reading.node && device === reading.device);
          return { ...reading, ...given({ machine: about?.machine }) };
        });
        this.#questions.answered(from, message.request, { readings, self });
        return;
      }
      case "powers-wanted":
        return this.#answer(from, message.request, await this.#options.read());
    }
  }

  #answer(to: NodeId, request: number, all: readonly PowerReading[]): void {
    const { send, machine: self } = this.#options;
    const known = all.flatMap(({ node, device, machine }) =>
      machine === undefined ? [] : [{ node, device, machine }],
    );
    const readings = all.map(({ machine: _machine, ...reading }) => reading);
    send(to, { type: "machines-given", request, self, known });
    send(to, { type: "powers-given", request, readings });
  }
}
