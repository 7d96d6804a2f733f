// Adapts the options of a ClusterLabs fence agent to the parameters and targets of a fence device plugin.

import { isRequiredByName } from "../../model/records/renamed-parameters.ts";
import type { Manifest } from "../../plugin-host/manifests.ts";
import { describeParameters } from "../../plugin-host/manifests.ts";
import { type AgentOption, COMMON, type OptionValues, PLUG } from "./options.ts";

export interface DeviceRequest {
  readonly parameters: Readonly<Record<string, string>>;
  /** Absent if no plug was given. */
  readonly targets?: readonly string[] | undefined;
}

export interface AgentAdapter {
  /** The program names that select this adapter. */
  readonly names: readonly string[];
  /** The name of the fence device plugin. */
  readonly device: string;
  /** Added to the common options. They override a common option with the same name or letter. */
  readonly options: readonly AgentOption[];
  /** A device for a single node needs no plug. */
  readonly needsPlug: boolean;
  /**
   * Maps the device's parameter names to option names, for its messages. Every word of a message is looked up, so no
   * key may be an ordinary word.
   */
  readonly calls?: Readonly<Record<string, string>>;
  /** `useNetwork` allows name resolution and requests to the device. */
  readonly toRequest: (values: OptionValues, access: { readonly useNetwork: boolean }) => Promise<DeviceRequest>;
}

export function allOptions({ options }: Pick<AgentAdapter, "options">): AgentOption[] {
  const names = new Set(options.map(({ name }) => name));
  const letters = new Set(options.map(({ short }) => short));
  const common = COMMON.filter(({ name }) => !names.has(name));
  return [
    ...common.map(({ short, ...rest }) => (letters.has(short) ? rest : { ...rest, ...(short && { short }) })),
    ...options,
  ];
}

/** The names of the common options, including the plug and its alias `port`. */
const RESERVED_NAMES: ReadonlySet<string> = new Set(
  [...COMMON, PLUG].flatMap(({ name, before }) => [name, before ?? name]).concat("nodename"),
);

/** Fence agents call the device's port `ipport`. */
function optionOf(parameter: string): string {
  if (parameter === "port") return "ipport";
  return RESERVED_NAMES.has(parameter) ? `device_${parameter}` : parameter;
}

/** The adapter for a device that replaces no existing agent: its own parameters, plus the plug. */
export function genericAdapter({ name, parameters }: Manifest): AgentAdapter {
  const described = describeParameters(parameters);
  const options = described.map((parameter): AgentOption => {
    const { name: option, type, default: preset, description } = parameter;
    const required = isRequiredByName(parameter, described);
    const kind = type === "boolean" || type === "integer" ? type : "string";
    const choices = type.includes("|") ? { choices: type.split("|") } : {};
    return { name: optionOf(option), type: kind, required, text: description, ...choices, ...(preset && { preset }) };
  });

  return {
    names: [`fence_${name.replaceAll("-", "_")}`],
    device: name,
    options: [...options, PLUG],
    needsPlug: true,
    async toRequest(values) {
      const given = described.flatMap(({ name: option }) => {
        const value = values.text(optionOf(option));
        return value === undefined ? [] : [[option, value] as const];
      });
      const separator = values.text("plug_separator") ?? ",";
      const targets = values
        .text(PLUG.name)
        ?.split(separator)
        .filter((plug) => plug !== "");
      return { parameters: Object.fromEntries(given), targets };
    },
  };
}
