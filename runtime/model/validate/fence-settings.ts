// Checks fence device settings for likely mistakes: unknown nodes, plugs shared by two nodes, misspelt names.

import { didYouMean } from "../nearest.ts";
import { readHostMap } from "../values/host-map.ts";
import { type Diagnostics, shownValue } from "./diagnostic.ts";
import { knownNodeNames } from "./references.ts";
import { type Found, foundNamed, type Survey } from "./structure.ts";
import { DURATION } from "./values.ts";

/** The durations that Systole adds to Pacemaker's settings. Pacemaker's prefix withholds them from devices. */
const DURATIONS = ["pcmk_settle_time", "pcmk_min_off_time", "pcmk_switch_time"];
export const FENCE_SETTINGS: readonly string[] = [
  ...DURATIONS,
  ...["pcmk_host_map", "pcmk_host_list", "pcmk_host_check", "pcmk_host_argument"],
  ...["pcmk_delay_base", "pcmk_delay_max", "pcmk_action_limit"],
  ...["off", "on", "reboot", "status", "monitor", "list", "metadata", "validate"].flatMap((action) =>
    ["action", "timeout", "retries"].map((what) => `pcmk_${action}_${what}`),
  ),
];

export function checkFenceSettings(survey: Survey, problems: Diagnostics): void {
  const nodes = foundNamed(survey, "node").flatMap(({ element }) => element.attributes["uname"] ?? []);
  const known = problems.wantsWarnings ? knownNodeNames(survey) : new Set<string>();
  for (const found of foundNamed(survey, "nvpair")) {
    const { name = "", value = "" } = found.element.attributes;
    if (name === "pcmk_host_map") checkHostMap(found, nodes, known, problems);
    else if (DURATIONS.includes(name)) checkDuration(found, name, problems);
    else if (/^pcmk_(off|reboot)_action$/.test(name) && value.toLowerCase() === "on") {
      const text = `${shownValue(name, value)} would not fence the node, so it counts as "off". Write off or reboot.`;
      problems.add("warning", "invalid-value", found.place, text);
    } else if (problems.wantsWarnings && name.startsWith("pcmk_") && !FENCE_SETTINGS.includes(name)) {
      const text = `Fence devices have no setting ${name}, so it is ignored.${didYouMean(name, FENCE_SETTINGS)}`;
      problems.add("warning", "unknown-setting", found.place, text);
    }
  }
}

function checkDuration({ element, place }: Found, name: string, problems: Diagnostics): void {
  const value = element.attributes["value"] ?? "";
  if (DURATION.accepts(value)) return;
  const text = `${shownValue(name, value)} is not a duration. Write for example 5s, or 0.`;
  problems.add("error", "invalid-value", place, text);
}

function checkHostMap(found: Found, nodes: readonly string[], known: ReadonlySet<string>, problems: Diagnostics): void {
  const value = found.element.attributes["value"] ?? "";
  const { plugs, faults } = readHostMap(value);
  for (const fault of faults) {
    const text = `${shownValue("pcmk_host_map", value)} cannot be read. ${fault}`;
    problems.add("error", "invalid-value", found.place, text);
  }
  if (!problems.wantsWarnings) return;

  const owners = new Map<string, string>();
  for (const [node, plug] of plugs) {
    if (nodes.length > 0 && !known.has(node)) {
      const text = `There is no node "${node}", so this entry has no effect.${didYouMean(node, nodes)}`;
      problems.add("warning", "unknown-node", found.place, text);
    }
    for (const one of plug.split(",").map((part) => part.trim())) {
      const swallowed = nodes.find((other) => one.toLowerCase().startsWith(`${other.toLowerCase()}:`));
      if (swallowed !== undefined) {
        const text = `In pcmk_host_map, "${one}" is a plug of ${node}. Write a semicolon between the nodes, not a comma.`;
        problems.add("warning", "comma-between-nodes", found.place, text);
        continue;
      }

      const other = owners.get(one);
      if (other === undefined) owners.set(one, node);
      else {
        const text = `In pcmk_host_map, ${other} and ${node} have the same plug, "${one}". Fencing one of them powers off both.`;
        problems.add("warning", "shared-plug", found.place, text);
      }
    }
  }
}
