// The face of a fence agent: what it is called and takes, and what the fence device behind it gets of that.

import type { Manifest } from "../../plugin-host/catalogue/manifest.ts";
import { describeParameters } from "../../plugin-host/catalogue/parameters.ts";
import { type AgentOption, COMMON, PLUG, type Values } from "./options.ts";

/** What the device is asked for. */
export interface Wanted {
  /** As in the CIB. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Absent: none was named. */
  readonly targets?: readonly string[] | undefined;
}

/** One face. */
export interface Face {
  /** The names that a program with this face can have. */
  readonly names: readonly string[];
  /** The device that it is for. */
  readonly device: string;
  /** Besides those that all agents have; of the same name or letter, these count. */
  readonly options: readonly AgentOption[];
  /** A device for one node needs no plug. */
  readonly needsPlug: boolean;
  /** How it calls what messages of the device name. No word that sentences have otherwise. */
  readonly calls?: Readonly<Record<string, string>>;
  /** `mayAsk`: whether names may be resolved and devices asked. */
  readonly wanted: (values: Values, around: { readonly mayAsk: boolean }) => Promise<Wanted>;
}

/** All options of a program with this face. */
export function allOptions({ options }: Pick<Face, "options">): AgentOption[] {
  const names = new Set(options.map(({ name }) => name));
  const letters = new Set(options.map(({ short }) => short));
  const common = COMMON.filter(({ name }) => !names.has(name));
  return [
    ...common.map(({ short, ...rest }) => (letters.has(short) ? rest : { ...rest, ...(short && { short }) })),
    ...options,
  ];
}

/** What every agent has under these names: action, version, and the plug, which Pacemaker calls port. */
const TAKEN: ReadonlySet<string> = new Set(
  [...COMMON, PLUG].flatMap(({ name, before }) => [name, before ?? name]).concat("nodename"),
);

/** The port of a device is the ipport of all agents. */
function optionOf(parameter: string): string {
  if (parameter === "port") return "ipport";
  return TAKEN.has(parameter) ? `device_${parameter}` : parameter;
}

/** For a device that takes the place of no other agent: its own parameters, and the plug. */
export function ownFace({ name, parameters }: Manifest): Face {
  const described = describeParameters(parameters);
  const options = described.map(({ name: option, type, required, default: preset, description }): AgentOption => {
    const kind = type === "boolean" || type === "integer" ? type : "string";
    const choices = type.includes("|") ? { choices: type.split("|") } : {};
    return { name: optionOf(option), type: kind, required, text: description, ...choices, ...(preset && { preset }) };
  });
  return {
    names: [`fence_${name.replaceAll("-", "_")}`],
    device: name,
    options: [...options, PLUG],
    needsPlug: true,
    async wanted(values) {
      const given = described.flatMap(({ name: option }) => {
        const value = values.text(optionOf(option));
        return value === undefined ? [] : [[option, value] as const];
      });
      const separator = values.text("plug_separator") ?? ",";
      const targets = values
        .text(PLUG.name)
        ?.split(separator)
        .filter((one) => one !== "");
      return { parameters: Object.fromEntries(given), targets };
    },
  };
}
