// The meta attributes that are set without a configuration file, by the cluster or by everyday commands. A file that
// does not mention one leaves it alone.

import type { Element } from "../../kernel/cib/element.ts";

/** What `cluster init` sets. */
export const INITIAL_STICKINESS = { name: "resource-stickiness", value: "1" } as const;

/** A meta attribute that stays if a file omits it. */
interface Setting {
  readonly section: "resources" | "rsc_defaults";
  readonly name: string;
  /**
   * If set, only this value stays: the one that the cluster adds. Any other value is the operator's, and is removed
   * with its line in the file.
   */
  readonly value?: string;
  /** The setting describes the agent, so it is removed if the resource gets another agent. */
  readonly isOfAgent?: true;
}

const SETTINGS: readonly Setting[] = [
  { section: "resources", name: "target-role" },
  { section: "resources", name: "is-managed" },
  { section: "resources", name: "maintenance" },
  { section: "resources", name: "provides", value: "unfencing", isOfAgent: true },
  { section: "rsc_defaults", ...INITIAL_STICKINESS },
];

/** `above`: the names of the pair's ancestors, from <configuration> down. */
function settingOf({ name, attributes }: Element, above: readonly string[]): Setting | undefined {
  if (name !== "nvpair" || above.at(-1) !== "meta_attributes" || above.includes("op")) return undefined;
  return SETTINGS.find((setting) => above.includes(setting.section) && setting.name === attributes["name"]);
}

/**
 * Whether a running pair stays although the file omits it. `hasNewAgent`: the file gives its resource another agent.
 */
export function isKeptUnmentioned(pair: Element, above: readonly string[], hasNewAgent: boolean): boolean {
  const setting = settingOf(pair, above);
  if (setting === undefined || (setting.isOfAgent && hasNewAgent)) return false;
  return setting.value === undefined || setting.value === pair.attributes["value"];
}
