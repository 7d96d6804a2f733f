// Redacts a node's events, and sends them to its observers and listeners.

import type { EventCode } from "../../kernel/event-codes.ts";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { nodeName } from "../../model/values/wording.ts";
import { epochMs } from "../../os/clock.ts";
import { redactOrWithhold } from "../../os/log.ts";
import type { OwnEvent } from "../../services/messages.ts";
import type { Observers } from "../observers.ts";
import type { EventLog } from "./event-log.ts";

/** Notes of the network thread that occur in every healthy cluster. */
const ORDINARY_NOTES: ReadonlySet<string> = new Set([
  "copy-suspected",
  "peer-heard",
  "peer-left",
  "peer-restarted",
  "replayed",
  "woke",
]);

export interface NodeEventsDeps {
  readonly observers: Observers;
  readonly redact: (text: string) => string;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
}

export class NodeEvents {
  readonly #deps: NodeEventsDeps;
  readonly #recent: EventLog;

  constructor(deps: NodeEventsDeps, recent: EventLog) {
    this.#deps = deps;
    this.#recent = recent;
  }

  /** Records an observation of the network thread or the host. */
  note(code: EventCode, text: string, node?: NodeId): void {
    const name = node === undefined ? {} : { node: this.nameOf(node) };
    const severity = ORDINARY_NOTES.has(code) ? "info" : "warning";
    this.add({ epochMs: epochMs(), kind: "note", code, text, severity, ...name });
  }

  add(raw: OwnEvent): void {
    const text = redactOrWithhold(raw.text, this.#deps.redact);
    // Clients and peers reject a longer text. Cut it after the redaction, which must see each secret whole.
    const event = { ...raw, text: text.slice(0, MESSAGE_LIMITS.textCharacters) };
    this.#deps.observers.notify((listener) => listener.event?.(event));
    this.#recent.add(event);
  }

  nameOf(id: NodeId): string {
    return nodeName(this.#deps.nodes, id);
  }
}
