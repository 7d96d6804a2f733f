// The `console` of a plugin: it formats as Node's does, and writes to the log line by line.

export type Level = "debug" | "info" | "warn" | "error";

export interface ConsoleParts {
  /** `format` of node:util. */
  readonly format: (...values: unknown[]) => string;
  /** `inspect` of node:util. */
  readonly inspect: (value: unknown, options?: object) => string;
  readonly write: (level: Level, text: string) => void;
}

type Methods = Readonly<Record<string, (...values: unknown[]) => void>>;

/**
 * The formatters for a module's `console`. node:util costs memory, so only a module that mentions `console` gets the
 * real ones. Call this before the lockdown (lockdown.ts).
 */
export async function formattersFor(source: string): Promise<Omit<ConsoleParts, "write">> {
  if (/\bconsole\b/.test(source)) return await import("node:util");
  return { format: (...values) => values.map(String).join(" "), inspect: String };
}

function countersAndTimers(info: (...values: unknown[]) => void): Methods {
  const counts = new Map<string, number>();
  const startsMs = new Map<string, number>();
  const timeLog = (label: unknown = "default", ...values: unknown[]): void => {
    const startMs = startsMs.get(String(label));
    if (startMs !== undefined) info("%s: %sms", label, (performance.now() - startMs).toFixed(3), ...values);
  };
  return {
    count(label = "default") {
      const count = (counts.get(String(label)) ?? 0) + 1;
      counts.set(String(label), count);
      info("%s: %d", label, count);
    },
    countReset: (label = "default") => void counts.delete(String(label)),
    time: (label = "default") => void startsMs.set(String(label), performance.now()),
    timeLog,
    timeEnd(label = "default") {
      timeLog(label);
      startsMs.delete(String(label));
    },
  };
}

/** A console with the methods of Node's. `table` prints its data as `log` does. */
export function createConsole({ format, inspect, write }: ConsoleParts): Methods {
  let indent = "";
  const at =
    (level: Level) =>
    (...values: unknown[]): void =>
      write(level, format(...values).replace(/^/gm, indent));
  const info = at("info");
  const group = (...values: unknown[]): void => {
    if (values.length > 0) info(...values);
    indent += "  ";
  };
  const nothing = (): void => undefined;

  return {
    debug: at("debug"),
    log: info,
    info,
    warn: at("warn"),
    error: at("error"),
    dirxml: info,
    group,
    groupCollapsed: group,
    clear: nothing,
    profile: nothing,
    profileEnd: nothing,
    timeStamp: nothing,
    ...countersAndTimers(info),
    groupEnd() {
      indent = indent.slice(2);
    },
    table: (data) => info(data),
    dir: (value, options) => info("%s", inspect(value, typeof options === "object" && options !== null ? options : {})),
    trace: (...values) => at("debug")("%s", Object.assign(new Error(format(...values)), { name: "Trace" }).stack),
    assert(condition, ...values) {
      if (!condition) at("error")(values.length === 0 ? "Assertion failed" : `Assertion failed: ${format(...values)}`);
    },
  };
}
