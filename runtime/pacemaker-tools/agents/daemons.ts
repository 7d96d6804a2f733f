// Emulates the two commands that front ends (pcs, crmsh) run on Pacemaker's daemons: `metadata` describes the options
// that Systole accepts, and `version` names the emulated release.

import { FENCE_SETTINGS } from "../../model/validate/fence-settings.ts";
import { type OptionDescription, PROPERTY_DESCRIPTIONS } from "../../model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES } from "../../model/validate/options.ts";
import { DURATION, INTEGER, LOOSE_BOOLEAN, OPTION_SCORE, type ValueKind } from "../../model/validate/values.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool, PACEMAKER_VERSION, type Tool } from "../tool.ts";
import { metadataXml, type ParameterInfo } from "./metadata-xml.ts";

export type Daemon = "based" | "controld" | "fenced" | "schedulerd";

/**
 * The cluster properties that each daemon describes; the scheduler describes all others. Front ends merge the lists,
 * but people look for a property where Pacemaker has it.
 */
const OF_BASED = /^(enable-acl|cluster-ipc-limit)$/;
const OF_CONTROLD =
  /^(dc-|crmd-|join-|cluster-(infrastructure|name|recheck)|load-|node-action-|election-|shutdown-escalation|transition-|last-lrm-)|-(reaction|watchdog-timeout|max-attempts)$/;

export function daemonTool(daemon: Daemon): Tool {
  return defineTool({
    summary: 'With "metadata", describes the options that Systole accepts. With "version", names the emulated release.',
    options: {},
    positional: true,
    placement: () => "node",
    run: async ({ positional }, { print }) => {
      const command = positional.join(" ");
      if (command === "metadata") print(daemonMetadata(daemon));
      else if (command === "version") print(`CRM Version: ${PACEMAKER_VERSION} (systole)\n`);
      else {
        const text =
          'Systole manages this cluster, and has no such daemon. Start its node with "systemctl start systole".';
        throw new ToolError("usage", text);
      }
    },
  });
}

function daemonMetadata(daemon: Daemon): string {
  const isFencer = daemon === "fenced";
  const properties = Object.entries(CLUSTER_PROPERTIES).filter(([name]) => daemonOf(name) === daemon);
  return metadataXml({
    name: `pacemaker-${daemon}`,
    summary: isFencer ? "Parameters of all fence devices" : "Cluster properties",
    parameters: isFencer ? FENCE_SETTINGS.map(fenceSetting) : properties.map(([name, kind]) => property(name, kind)),
    actions: [],
  });
}

function daemonOf(name: string): Daemon {
  if (OF_BASED.test(name)) return "based";
  return OF_CONTROLD.test(name) ? "controld" : "schedulerd";
}

const DESCRIPTIONS: Readonly<Record<string, OptionDescription>> = PROPERTY_DESCRIPTIONS;

function property(name: string, kind: ValueKind): ParameterInfo {
  // `same` is the property of which this name is an alias, and `without` is the default value.
  const { same = name } = DESCRIPTIONS[name] ?? {};
  const { text = "Accepted for compatibility with Pacemaker. It has no effect.", without } = DESCRIPTIONS[same] ?? {};
  return { name, description: same === name ? text : `${text} Same as ${same}.`, type: typeOf(kind), default: without };
}

function typeOf(kind: ValueKind): ParameterInfo["type"] {
  if (kind === LOOSE_BOOLEAN) return "boolean";
  if (kind === INTEGER || kind === OPTION_SCORE) return "integer";
  return kind === DURATION ? "time" : (kind.words ?? "string");
}

const FENCE_TEXTS: Readonly<Record<string, readonly [ParameterInfo["type"], string]>> = {
  pcmk_settle_time: ["time", "How long a node must read as off before it counts as fenced."],
  pcmk_switch_time: ["time", "How long the device takes to cut the power."],
  pcmk_min_off_time: ["time", "How long the power stays off in a reboot."],
  pcmk_host_map: ["string", "The plug of each node, such as n1:1;n2:2,3."],
  pcmk_host_list: ["string", "The nodes that this device can fence."],
  pcmk_host_check: ["string", "How to find out which nodes it can fence: static-list, dynamic-list, status or none."],
  pcmk_host_argument: ["string", "The parameter that passes the plug to the agent, or none."],
  pcmk_delay_base: ["string", "A fixed delay before fencing, or one for each node, such as n1:5s;n2:0s."],
  pcmk_delay_max: ["time", "The limit of a random delay before fencing."],
  pcmk_action_limit: ["integer", "How many actions the device performs at the same time; -1: any number."],
};

function fenceSetting(name: string): ParameterInfo {
  const [type, description] = FENCE_TEXTS[name] ?? actionSetting(name);
  return { name, description, type };
}

/** `pcmk_ACTION_action`, `pcmk_ACTION_timeout` or `pcmk_ACTION_retries`. */
function actionSetting(name: string): readonly [ParameterInfo["type"], string] {
  const [, action, what] = name.split("_");
  if (what === "timeout") return ["time", `Advanced use only: The timeout of "${action}".`];
  if (what === "retries") return ["integer", `Advanced use only: How often "${action}" is attempted.`];
  return ["string", `Advanced use only: The agent's action that is used for "${action}".`];
}
