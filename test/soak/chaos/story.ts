// Timeline of a campaign: its own actions and observations, merged with the nodes' logs.

import { existsSync, readFileSync } from "node:fs";
import { performance } from "node:perf_hooks";

/** One timeline entry. */
interface Line {
  readonly epochMs: number;
  readonly who: string;
  readonly text: string;
}

/** Frequent events that would drown the others: the client's changes, monitors and plugin activity. */
const NOISE: ReadonlySet<string> = new Set(["change", "plugin", "denied", "alert"]);
/** Transitions caused only by the client's changes, and shell messages about killed processes. */
const NOISY_TEXT = /because the configuration \(crm_config\) has changed|^(unshare|init): /;

/** Wall-clock time with sub-millisecond precision that never goes backwards. */
export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Records and prints the campaign's own entries. */
export class Timeline {
  readonly #lines: Line[] = [];
  readonly #beganMs = epochMs();
  readonly #print: (text: string) => void;

  constructor(print: (text: string) => void) {
    this.#print = print;
  }

  /** Records a fault or finding, and prints it immediately. */
  tell(text: string): void {
    this.note("soak", text);
    this.#print(`${((epochMs() - this.#beganMs) / 1000).toFixed(1).padStart(7)} s  ${text}`);
  }

  /** Records a detail that matters only for investigating a violation. */
  note(who: string, text: string, atMs = epochMs()): void {
    this.#lines.push({ epochMs: atMs, who, text });
  }

  /** The entries of the last `forMs` milliseconds. */
  last(forMs: number, logs: readonly { readonly name: string; readonly path: string }[]): string[] {
    const sinceMs = epochMs() - forMs;
    const lines = [...this.#lines, ...logs.flatMap(({ name, path }) => linesOf(name, path))];
    return lines
      .filter((line) => line.epochMs >= sinceMs)
      .sort((a, b) => a.epochMs - b.epochMs)
      .map((line) => `${new Date(line.epochMs).toISOString().slice(11, 23)} ${line.who.padEnd(5)} ${line.text}`);
  }
}

/**
 * The relevant lines of a node's log. A line that is not an event, such as a crash, gets the time of the previous line.
 */
function linesOf(who: string, path: string): Line[] {
  const found: Line[] = [];
  let atMs = 0;
  for (const line of existsSync(path) ? readFileSync(path, "utf8").split("\n") : []) {
    const event = line.startsWith("{") ? readEvent(line) : undefined;
    if (event !== undefined) atMs = event.atMs;
    const text = event?.text ?? line;
    if (event?.noise === true || line === "" || NOISY_TEXT.test(text)) continue;
    found.push({ epochMs: atMs, who, text });
  }
  return found;
}

function readEvent(
  line: string,
): { readonly atMs: number; readonly text: string; readonly noise: boolean } | undefined {
  try {
    const { time, msg, kind, code, level }: Readonly<Record<string, unknown>> = JSON.parse(line);
    const quiet = NOISE.has(String(kind)) || (kind === "operation" && /monitor/.test(String(code)));
    return { atMs: Date.parse(String(time)), text: String(msg), noise: quiet && Number(level) < 40 };
  } catch {
    return undefined; // A partial line from a node that died while writing.
  }
}
