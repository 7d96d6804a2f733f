// Parses command lines as Pacemaker's tools do: `-N node`, `-Nnode`, `--node=node`, `--node node`, and joined letters
// such as `-Ql`.

import { ToolError } from "./exit-codes.ts";

export interface OptionSpec {
  /** Other spellings, separated by spaces. A single character is a short option. */
  readonly aliases?: string;
  /** The placeholder of the value in the help. Without it the option is a flag. */
  readonly value?: string;
  /**
   * The value may be left out, and is then "". With `true`, letters after the short option are further options, as in
   * `-pq`. With "joined", they are the value, as in `-m3`.
   */
  readonly optional?: true | "joined";
  /** pcs searches the help for the names of options. */
  readonly help: string;
}

export type OptionSpecs<Name extends string> = Readonly<Record<Name, OptionSpec>>;

/** A parsed command line. */
export class Options<Name extends string> {
  /** In command-line order, with repetitions. A flag has the value "". */
  readonly given: readonly (readonly [Name, string])[];
  readonly positional: readonly string[];

  constructor(given: readonly (readonly [Name, string])[], positional: readonly string[]) {
    this.given = given;
    this.positional = positional;
  }

  has(...names: readonly Name[]): boolean {
    return this.last(...names) !== undefined;
  }

  /** The last value. */
  get(name: Name): string | undefined {
    return this.all(name).at(-1);
  }

  all(name: Name): string[] {
    return this.given.filter(([option]) => option === name).map(([, value]) => value);
  }

  /** The last of these options that was given: of several commands, the last one wins. */
  last<Some extends Name>(...names: readonly Some[]): Some | undefined {
    return this.given.flatMap(([option]) => names.filter((name) => name === option)).at(-1);
  }
}

function namesOf<Name extends string>(specs: OptionSpecs<Name>): Name[] {
  return Object.keys(specs).filter((name): name is Name => Object.hasOwn(specs, name));
}

/** Each spelling with its dashes. */
function spellingsOf(name: string, { aliases }: OptionSpec): string[] {
  return [name, ...(aliases?.split(" ") ?? [])].map((spelling) =>
    spelling.length === 1 ? `-${spelling}` : `--${spelling}`,
  );
}

/**
 * @param unsupported The reason for each option of the original that is refused, by its spellings:
 * `"--watch-fencing -W"`.
 * @throws ToolError for an option that is unknown or unsupported, or lacks its value
 */
export function parseOptions<Name extends string>(
  args: readonly string[],
  specs: OptionSpecs<Name>,
  unsupported: Readonly<Record<string, string>> = {},
): Options<Name> {
  const given: [Name, string][] = [];
  const positional: string[] = [];
  const rest = [...args];

  const find = (spelling: string): Name => {
    const name = namesOf(specs).find((option) => spellingsOf(option, specs[option]).includes(spelling));
    if (name !== undefined) return name;
    const reason = Object.entries(unsupported).find(([names]) => names.split(" ").includes(spelling))?.[1];
    const text = reason ?? "--help lists the supported options.";
    throw new ToolError("usage", `Systole does not support the option ${spelling}. ${text}`);
  };

  const nextValue = (spelling: string, { optional }: OptionSpec): string => {
    if (optional && (rest[0] ?? "-").startsWith("-")) return "";
    const value = rest.shift();
    if (value === undefined) throw new ToolError("usage", `The option ${spelling} needs a value.`);
    return value;
  };

  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg === "--") positional.push(...rest.splice(0));
    else if (arg.startsWith("--")) {
      const [, spelling = arg, value] = /^([^=]*)=(.*)$/s.exec(arg) ?? [];
      const name = find(spelling);
      const isFlag = specs[name].value === undefined;
      if (isFlag && value !== undefined) throw new ToolError("usage", `The option ${spelling} takes no value.`);
      given.push([name, isFlag ? "" : (value ?? nextValue(spelling, specs[name]))]);
    } else if (arg.startsWith("-") && arg !== "-") {
      for (let at = 1; at < arg.length; at += 1) {
        const name = find(`-${arg[at]}`);
        const spec = specs[name];
        if (spec.value === undefined || (spec.optional === true && at + 1 < arg.length)) given.push([name, ""]);
        else {
          given.push([name, arg.slice(at + 1) || nextValue(`-${arg[at]}`, spec)]);
          break;
        }
      }
    } else positional.push(arg);
  }

  return new Options(given, positional);
}

/** One line for each option. */
export function formatOptions<Name extends string>(specs: OptionSpecs<Name>): string {
  const rows = namesOf(specs).map((name) => {
    const { value, help } = specs[name];
    const spellings = spellingsOf(name, specs[name]).sort((a, b) => Number(b[1] !== "-") - Number(a[1] !== "-"));
    return { usage: `${spellings.join(", ")}${value === undefined ? "" : ` ${value}`}`, help };
  });
  const width = Math.max(...rows.map(({ usage }) => usage.length));
  return rows.map(({ usage, help }) => `  ${usage.padEnd(width)}  ${help}\n`).join("");
}
