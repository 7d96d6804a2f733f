// Parses the options of Pacemaker's tools as agents write them: `-N node`, `--node=node`, `--node node`, `-1X`, `-lreboot`.

/** Maps each option to its space-separated aliases. */
export interface OptionNames {
  /** Options that take a value. */
  readonly values: Readonly<Record<string, string>>;
  readonly flags: Readonly<Record<string, string>>;
}

/** Values by name; "" for a flag, unless it has a value too (`--promotion=db`). */
export type GivenOptions = ReadonlyMap<string, string>;

function nameOf(options: Readonly<Record<string, string>>, arg: string): string | undefined {
  return Object.keys(options).find((name) => name === arg || options[name]?.split(" ").includes(arg) === true);
}

/** The options in command-line order, or an error message for an unknown one. Positional arguments are skipped. */
export function readOptions(args: readonly string[], { values, flags }: OptionNames): GivenOptions | string {
  const given = new Map<string, string>();
  const set = (name: string, value: string): void => {
    given.delete(name);
    given.set(name, value);
  };
  const rest = [...args];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg.startsWith("--")) {
      const [, name = "", , value] = /^--([^=]*)(=(.*))?$/s.exec(arg) ?? [];
      const withValue = nameOf(values, name);
      const flag = nameOf(flags, name);
      if (withValue !== undefined) set(withValue, value ?? rest.shift() ?? "");
      else if (flag !== undefined) set(flag, value ?? "");
      else return `unknown option --${name}`;
    } else if (arg.startsWith("-") && arg !== "-") {
      for (let at = 1; at < arg.length; at += 1) {
        const letter = arg[at] ?? "";
        const withValue = nameOf(values, letter);
        const flag = nameOf(flags, letter);
        if (withValue !== undefined) {
          set(withValue, arg.slice(at + 1) || (rest.shift() ?? ""));
          break;
        }
        if (flag === undefined) return `unknown option -${letter}`;
        set(flag, "");
      }
    }
  }
  return given;
}
