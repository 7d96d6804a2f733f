// What may change in the files of a node while it runs: the list of nodes, and the key.

import type { Standing } from "../../kernel/messages.ts";
import type { NodeList } from "../../model/node-list.ts";
import type { Log } from "../log.ts";
import type { PulseLink } from "../pulse-link.ts";
import type { SettingsStep } from "../schema/settings.ts";
import { Latecomers, type LatecomersParts } from "./latecomers.ts";
import { OwnSettings, type OwnSettingsParts } from "./own-settings.ts";

/** The settings of this node. */
export interface Settings {
  /** Why a step was not taken, to be read after the name of the node; undefined when it was. Never rejects. */
  take(step: SettingsStep): Promise<string | undefined>;
  /** A member of the cluster says what its nodes are. */
  taught(nodes: NodeList): void;
  close(): void;
}

/** What they take. */
export interface SettingsParts extends OwnSettingsParts {
  readonly pulse: PulseLink;
  readonly standing: () => Standing | undefined;
  readonly ask: LatecomersParts["ask"];
  readonly log: Log;
}

/** Follows the settings of this node. */
export function openSettings(parts: SettingsParts): Settings {
  const own = new OwnSettings(parts);
  const take = (step: SettingsStep) => own.take(step);
  const log = (text: string) => parts.log.write("warn", text, { code: "nodes-changed" });
  const latecomers = new Latecomers({ ...parts, take, log, renewal: () => own.renewal });
  return { take, taught: (nodes) => void latecomers.taught(nodes), close: () => latecomers.close() };
}
