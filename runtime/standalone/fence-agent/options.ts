// Defines the common options of fence agents, and parses them from standard input or the command line.
// Source: fence-agents, FenceAgentAPI.md; the metadata of the agents themselves.

import { AgentError } from "../../../sdk/mod.ts";

export interface AgentOption {
  /** As on standard input. The command line uses hyphens. */
  readonly name: string;
  /** A deprecated name that is still accepted. */
  readonly before?: string;
  /** The letter of the short option. */
  readonly short?: string;
  readonly type: "string" | "boolean" | "integer" | "second";
  readonly choices?: readonly string[];
  /** The default value. */
  readonly preset?: string;
  readonly required?: boolean;
  readonly text: string;
}

/** Selects the target on a device that has several. */
export const PLUG: AgentOption = {
  name: "plug",
  before: "port",
  short: "n",
  type: "string",
  text: "Outlet or machine to switch, as the device names it",
};

/** An option of the original agent that is accepted and ignored. */
export function unused(
  name: string,
  type: "string" | "boolean" = "string",
  more: Pick<AgentOption, "before" | "short"> = {},
): AgentOption {
  return { name, type, ...more, text: "Accepted for compatibility, and ignored" };
}

export const COMMON: readonly AgentOption[] = [
  { name: "action", short: "o", type: "string", preset: "reboot", required: true, text: "Fencing action" },
  { name: "delay", type: "second", preset: "0", text: "Seconds to wait before off and reboot" },
  { name: "power_timeout", type: "second", preset: "20", text: "Seconds to wait for the power state to change" },
  { name: "power_wait", type: "second", preset: "0", text: "Seconds to wait after each on and off" },
  { name: "settle_time", type: "second", text: "Settle time in seconds; the default depends on the device" },
  {
    name: "min_off_time",
    type: "second",
    text: "Seconds without power in a reboot; the default depends on the device",
  },
  { name: "stonith_status_sleep", type: "second", preset: "1", text: "Seconds between two polls of the power state" },
  { name: "login_timeout", type: "second", preset: "5", text: "Login timeout in seconds" },
  { name: "shell_timeout", type: "second", preset: "3", text: "Response timeout in seconds, added to login_timeout" },
  {
    name: "disable_timeout",
    type: "string",
    text: "true: the time is limited by the caller alone (the default under Pacemaker)",
  },
  { name: "retry_on", type: "integer", preset: "1", text: "Number of retries for on" },
  { name: "plug_separator", type: "string", preset: ",", text: "Separator between plugs" },
  { name: "separator", short: "C", type: "string", preset: ",", text: "Separator between the columns of a list" },
  unused("quiet", "boolean", { short: "q" }),
  unused("verbose_level"),
  unused("debug_file", "string", { before: "debug", short: "D" }),
  { name: "verbose", short: "v", type: "boolean", text: "Log each step to standard error" },
  { name: "version", short: "V", type: "boolean", text: "Print the version" },
  { name: "help", short: "h", type: "boolean", text: "Print the options" },
];

const YES = /^(1|yes|on|true)$/i;

function refuse(text: string): never {
  throw new AgentError("arguments", text);
}

/** Option values with their defaults. The accessors refuse invalid numbers and choices. */
export class OptionValues {
  readonly #given: ReadonlyMap<string, string>;
  readonly #options: ReadonlyMap<string, AgentOption>;

  constructor(given: ReadonlyMap<string, string>, options: readonly AgentOption[]) {
    const known = new Map(
      options.flatMap(({ name, before }) => [name, before].map((spelling) => [spelling, name] as const)),
    );
    this.#given = new Map(
      [...given].flatMap(([name, value]) => {
        const option = known.get(name);
        // Pacemaker also passes parameters that are not for the agent.
        return option === undefined ? [] : [[option, value] as const];
      }),
    );
    this.#options = new Map(options.map((option) => [option.name, option]));
  }

  /** The option's value, or else its default. An empty value counts as absent. */
  text(name: string): string | undefined {
    const { preset, choices } = this.#options.get(name) ?? {};
    const value = this.#given.get(name) || preset || undefined;
    if (value !== undefined && choices?.some((choice) => choice.toLowerCase() === value.toLowerCase()) === false)
      refuse(`The option ${name} must be one of ${choices.join(", ")}, not "${value}".`);
    return value;
  }

  flag(name: string): boolean {
    return YES.test(this.text(name) ?? "");
  }

  number(name: string): number {
    const value = this.text(name) ?? "0";
    const number = Number(value);
    if (!Number.isFinite(number) || number < 0) refuse(`The option ${name} must be a number, not "${value}".`);
    return number;
  }

  milliseconds(name: string): number {
    return this.number(name) * 1_000;
  }
}

/** Parses `NAME=VALUE` lines. A name may have hyphens, and a value may be enclosed in double quotes. */
export function readLines(text: string): Map<string, string> {
  const given = new Map<string, string>();
  for (const line of text.split("\n").map((one) => one.trim())) {
    if (line === "" || line.startsWith("#")) continue;
    const at = line.includes("=") ? line.indexOf("=") : line.length;
    const value = line.slice(at + 1);
    given.set(line.slice(0, at).replaceAll("-", "_"), /^"(.*)"$/.exec(value)?.[1] ?? value);
  }
  return given;
}

/**
 * Parses arguments like getopt: a long option may be abbreviated, and a value may begin with a hyphen. Node's
 * `parseArgs` supports neither. A positional argument is refused: it may be a mistyped action, and the default action
 * powers the machine off.
 */
export function readArguments(args: readonly string[], options: readonly AgentOption[]): Map<string, string> {
  const given = new Map<string, string>();
  const left = [...args];
  const take = ({ name, type }: AgentOption, shown: string, attached: string | undefined): void => {
    if (type === "boolean" && attached !== undefined) refuse(`The option ${shown} takes no value.`);
    given.set(
      name,
      type === "boolean" ? "1" : (attached ?? left.shift() ?? refuse(`The option ${shown} needs a value.`)),
    );
  };

  for (let word = left.shift(); word !== undefined; word = left.shift()) {
    if (word.startsWith("--") && word !== "--") {
      const [shown = "", ...value] = word.split("=");
      take(longOption(shown, options), shown, value.length === 0 ? undefined : value.join("="));
    } else if (/^-[^-]/.test(word)) {
      for (let letters = word.slice(1); letters !== ""; ) {
        const shown = `-${letters[0]}`;
        const option = options.find(({ short }) => short === letters[0]) ?? refuse(`There is no option ${shown}.`);
        letters = letters.slice(1);
        take(option, shown, option.type === "boolean" ? undefined : letters || undefined);
        if (option.type !== "boolean") break;
      }
    } else refuse(`"${word}" is not an option. Options begin with a hyphen, and --help shows them.`);
  }
  return given;
}

function longOption(shown: string, options: readonly AgentOption[]): AgentOption {
  const called = ({ name }: AgentOption): string => `--${name.replaceAll("_", "-")}`;
  const exact = options.find((option) => called(option) === shown);
  const similar = options.filter((option) => called(option).startsWith(shown));
  if (exact === undefined && similar.length > 1)
    refuse(`The option ${shown} can be ${similar.map(called).join(" or ")}. Write it in full.`);
  return exact ?? similar[0] ?? refuse(`There is no option ${shown}. --help shows them all.`);
}
