// What this node does when its list of nodes or its key is to change: first its files, then at once itself. Nothing stops meanwhile.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { readText } from "../../compat/text.ts";
import type { NodeList } from "../../model/node-list.ts";
import { nowMs } from "../clock.ts";
import { type ConfiguredNode, type NodeConfig, parseConfig } from "../config.ts";
import { errorText } from "../errors.ts";
import type { PulseLink } from "../pulse-link.ts";
import { pulsePeers } from "../pulse-start.ts";
import { MAX_LISTS, type SettingsStep } from "../schema/settings.ts";
import type { KeyFiles } from "./key-files.ts";
import { listOf, listText, withNodes } from "./node-file.ts";
import { replaceFile, tryReplacing } from "./replace-file.ts";

/** The node that began a change may be gone before it has ended it. */
const TURN_MS = 90_000;

/** What it changes. */
export interface OwnSettingsParts {
  readonly config: NodeConfig;
  readonly keys: KeyFiles;
  readonly pulse: Pick<PulseLink, "configure" | "takesPeers">;
  /** The list of nodes is another one now. */
  readonly nodesChanged: () => void;
}

/** Takes the steps of a change on this node. */
export class OwnSettings {
  readonly #parts: OwnSettingsParts;
  /** The pulse takes one change at a time. */
  #last: Promise<unknown> = Promise.resolve();
  /** The change that this node takes part in. */
  #turn: { readonly change: string; readonly untilMs: number } | undefined;

  /** Fingerprints of the lists that were changed while this node was there. */
  #outdated: readonly string[] = [];

  constructor(parts: OwnSettingsParts) {
    this.#parts = parts;
  }

  /** What a member has to do that was away meanwhile; undefined when nothing has changed. */
  get renewal(): SettingsStep | undefined {
    if (this.#outdated.length === 0) return undefined;
    return { what: "nodes", step: "renew", nodes: listOf(this.#parts.config.nodes), insteadOf: [...this.#outdated] };
  }

  /** Why a step was not taken, to be read after the name of the node; undefined when it was. Never rejects. */
  take(step: SettingsStep): Promise<string | undefined> {
    const taken = this.#last.then(async () => {
      try {
        if (step.what === "turn") return this.#takeTurn(step);
        if (step.what === "key") return await this.#takeKey(step);
        if (step.step === "renew" && !step.insteadOf.includes(fingerprint(this.#parts.config))) return undefined;
        return await this.#takeNodes(step.nodes, step.step === "check");
      } catch (error) {
        return errorText(error);
      }
    });
    this.#last = taken;
    return taken;
  }

  #takeTurn({ step, change }: Extract<SettingsStep, { what: "turn" }>): string | undefined {
    const isOther = this.#turn !== undefined && this.#turn.change !== change && nowMs() < this.#turn.untilMs;
    if (step === "begin" && isOther) return "another change of the nodes or the key is under way";
    if (!isOther) this.#turn = step === "begin" ? { change, untilMs: nowMs() + TURN_MS } : undefined;
    return undefined;
  }

  async #takeNodes(nodes: NodeList, isCheck: boolean): Promise<string | undefined> {
    const { config, pulse, nodesChanged } = this.#parts;
    if (!pulse.takesPeers) {
      return `its nodes talk through ${config.transport.name}, which has its own list of nodes. Add or remove the node there, then change "nodes" in the configuration files and start the nodes again one after the other`;
    }
    const present = readText(readFileSync(config.file), Number.MAX_SAFE_INTEGER);
    // Somebody may have edited it since the start. This says what is wrong with it.
    parseConfig(present, config.file);
    const text = withNodes(present, nodes);
    const next = parseConfig(text, config.file);
    const { self } = config;
    if (next.self.id !== self.id || waysTo(next.self) !== waysTo(self))
      return `its own id or address would change. Change them in ${config.file}, and start it again`;
    if (isCheck) {
      tryReplacing(config.file, text);
      return undefined;
    }
    replaceFile(config.file, text);
    const before = fingerprint(config);
    config.nodes.splice(0, config.nodes.length, ...next.nodes);
    const now = fingerprint(config);
    this.#outdated = [...this.#outdated, before].filter((list) => list !== now).slice(-MAX_LISTS);
    const problem = await this.#tellPulse();
    nodesChanged();
    return problem;
  }

  async #takeKey({ step, fingerprint, key }: Extract<SettingsStep, { what: "key" }>): Promise<string | undefined> {
    const { keys } = this.#parts;
    const problem =
      step === "learn"
        ? keys.learn(fingerprint, key === undefined ? undefined : Buffer.from(key, "hex"))
        : keys[step](fingerprint);
    return problem ?? (await this.#tellPulse());
  }

  #tellPulse(): Promise<string | undefined> {
    const { config, keys, pulse } = this.#parts;
    return pulse.configure({ ...keys.read(), peers: pulsePeers(config.nodes, config.self.id) });
  }
}

function fingerprint({ nodes }: NodeConfig): string {
  return createHash("sha256")
    .update(listText(listOf(nodes), ""))
    .digest("hex");
}

function waysTo({ links }: ConfiguredNode): string {
  return links.map(({ address, port }) => `${address} ${port}`).join();
}
