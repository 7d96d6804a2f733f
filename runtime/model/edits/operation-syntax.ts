// Parses operations from the command line: `monitor interval=10s timeout=30s on-fail=restart`.

import { didYouMean } from "../nearest.ts";
import { NOT_RECURRING } from "../operations.ts";
import { COUNT, DURATION, INSTANT, oneOf, type ValueKind } from "../validate/values.ts";
import { parseIntervalMs, parseMilliseconds } from "../values/duration.ts";
import type { Refused } from "./plan.ts";

/** An empty value deletes the option. */
export interface OperationSpec {
  readonly name: string;
  readonly options: Readonly<Record<string, string>>;
}

/** An instance attribute of the operation; the other options are XML attributes. */
export const CHECK_LEVEL = "OCF_CHECK_LEVEL";

/**
 * A duration of at least `leastMs`, as an integer with a unit. The scheduler would ignore "0.5min" or "PT1M" as a
 * timeout.
 */
function duration(leastMs: number): ValueKind {
  return {
    wanted: `a duration${leastMs > 0 ? " above 0" : ""}, such as "500ms", "20s" or "5min"`,
    accepts: (value) => /^\d{1,9}[a-z]*$/i.test(value) && (parseMilliseconds(value) ?? -1) >= leastMs,
  };
}

export const OPERATION_OPTIONS: Readonly<Record<string, ValueKind>> = {
  interval: {
    ...DURATION,
    accepts: (value) => duration(0).accepts(value) || (value.startsWith("P") && DURATION.accepts(value)),
  },
  timeout: duration(1),
  "on-fail": oneOf("ignore", "block", "demote", "stop", "restart", "standby", "fence"),
  role: oneOf("Started", "Promoted", "Unpromoted"),
  enabled: oneOf("true", "false"),
  "record-pending": oneOf("true", "false"),
  "start-delay": duration(0),
  "interval-origin": INSTANT,
  [CHECK_LEVEL]: COUNT,
};

/** The operations that the cluster runs, if the agent supports them. */
export const OPERATION_NAMES: readonly string[] = ["monitor", ...NOT_RECURRING, "notify", "reload"];

/** Tokens are separated by spaces or commas. A token without "=" starts the next operation. */
export function readOperations(texts: readonly string[]): OperationSpec[] | Refused {
  const specs: { readonly name: string; readonly options: Record<string, string> }[] = [];
  for (const token of texts.flatMap((text) => text.trim().split(/[\s,]+/))) {
    const at = token.indexOf("=");
    const spec = specs.at(-1);
    if (at < 0) {
      const hint = didYouMean(token, OPERATION_NAMES) || ` There are ${OPERATION_NAMES.join(", ")}.`;
      if (!OPERATION_NAMES.includes(token)) return usage(`Unknown operation "${token}".${hint}`);
      specs.push({ name: token, options: {} });
    } else if (spec === undefined) return usage(`Name the operation before "${token}", as in "start timeout=60s".`);
    else {
      const name = token.slice(0, at);
      const written = token.slice(at + 1);
      if (Object.hasOwn(spec.options, name)) return usage(`${name} is given twice for ${spec.name}.`);
      const value = readOption(name, written);
      if (typeof value !== "string") return value;
      spec.options[name] = value;
    }
  }
  return specs.map(refusedSpec).find((refusal) => refusal !== undefined) ?? specs;
}

function readOption(name: string, value: string): string | Refused {
  const kind = Object.hasOwn(OPERATION_OPTIONS, name) ? OPERATION_OPTIONS[name] : undefined;
  if (kind === undefined) {
    const names = Object.keys(OPERATION_OPTIONS);
    return usage(
      `Unknown option "${name}" of an operation.${didYouMean(name, names) || ` There are ${names.join(", ")}.`}`,
    );
  }
  if (value === "" && name !== "interval" && name !== "role") return value;
  const token = kind.words?.find((one) => one.toLowerCase() === value.toLowerCase()) ?? value;
  if (kind.accepts(token)) return token;
  return usage(`${name}="${value}" is not ${kind.wanted}.${didYouMean(value, kind.words ?? [])}`);
}

function refusedSpec({ name, options }: OperationSpec): Refused | undefined {
  if (name === "monitor") return undefined;
  if (parseIntervalMs(options["interval"]) > 0) return usage(`Only a monitor recurs, so ${name} takes no interval.`);
  return options["role"] === undefined ? undefined : usage(`Only a monitor has a role, so ${name} takes none.`);
}

function usage(refused: string): Refused {
  return { refused, code: "usage" };
}
