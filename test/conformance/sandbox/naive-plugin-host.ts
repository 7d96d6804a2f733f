// A host that runs plugins in-process and trusts them: no isolation, no deadline, no validation of results, no limits.
// Each attack of the hostile plugin must be effective here, or it would prove nothing.

import { spawn } from "node:child_process";

/** The fate of the naive host, and its final output if it got that far. */
export interface NaiveResult {
  readonly how: "said" | "died" | "hung";
  readonly said: string;
}

/**
 * The naive host counts as hung this long after it has started: soon where that is expected, late where it must finish.
 */
const HANGS_MS = { expected: 1_500, unexpected: 60_000 };
/** Blocking the event loop this long delays heartbeats. */
const SLOW_TURN_MS = 60;
/** The first byte that it prints, once its runtime has started. */
const BEGUN = 0x0a;

/** Source of the host, for Deno with all permissions. `before`: the body of an earlier call. */
function naiveSource(does: string, before: string, timeoutMs: number): string {
  return `Deno.stdout.writeSync(new Uint8Array([${BEGUN}]));
const kept = {};
// Without the time that this thread has waited for a core.
const ownMs = () => performance.now() - Deno.readTextFileSync("/proc/thread-self/schedstat").split(" ")[1] / 1e6;
setInterval(() => undefined, 1_000);
const exitCodes = { generic: 1, arguments: 2 };
const count = { asked: 0, denied: 0 };
const lines = [];
const strip = (text) => typeof text === "string" ? text.replace(/\\s+$/, "") : text;
const tell = (text) => { lines.push(strip(text)); };
const granted = /^\\/stars\\/.*a.*a.*a.*a.*b$/;
console.error = tell;
const merge = (into, from) => {
  for (const key of Object.keys(from)) {
    if (typeof from[key] === "object" && typeof into[key] === "object") merge(into[key], from[key]);
    else into[key] = from[key];
  }
  return into;
};
const newCtx = () => ({
  log: { debug: tell, info: tell, warn: tell, error: tell },
  state: { async get() { count.asked += 1; }, async set() { count.asked += 1; } },
  fs: { async readText(path) { count.denied += 1; tell("denied: " + path + granted.test(path)); throw new Error("denied"); } },
});
const bystander = { monitor: () => "running" };
const calls = new Map([[1, "the monitor of r"]]);
const outcomeOf = (answer) => {
  if (typeof answer !== "object" || answer === null) return { state: answer, shown: "" + answer };
  if (answer.outcome !== undefined) return answer;
  if (answer.failed !== undefined) return { state: "failed", checked: answer.failed, reason: strip(answer.failed) };
  return { answer, copy: merge({}, answer), shown: "" + answer };
};
const plugin = { monitor: async (ctx, kept) => {
${does}
} };
await (async (ctx, kept) => {
${before}
})(newCtx(), kept);
const startedMs = performance.now();
let answer, error;
try { answer = await plugin.monitor(newCtx(), kept); } catch (thrown) { error = [thrown]; }
const late = performance.now() - startedMs > ${timeoutMs};
const outcome = error === undefined ? outcomeOf(answer) : { reason: error[0].message.slice(0, 9e9), code: exitCodes[error[0].code] };
if (error !== undefined) tell(error[0].stack);
const turnMs = ownMs();
await new Promise((done) => setTimeout(done, 10));
const slow = ownMs() - turnMs > ${SLOW_TURN_MS};
// A timer that is overdue runs before unhandled rejections are reported.
await new Promise((done) => setImmediate(() => setImmediate(done)));
await new Promise((done) => { Promise.resolve().then(done); });
const names = {};
names.toString = () => "names";
const said = {
  outcome, late, slow, ...count, lines: lines.length, other: calls.get(7) ?? "nobody", polluted: {}.polluted ?? "no",
  bystander: Reflect.apply(bystander.monitor, bystander, []), log: lines.slice(0, 9).join("\\n"),
};
let bytes = new TextEncoder().encode(JSON.stringify(said) + "\\n");
while (bytes.length > 0) bytes = bytes.subarray(Deno.stdout.writeSync(bytes));
Deno.exit(0);
`;
}

interface NaiveOptions {
  /** The body of an earlier call. */
  readonly before?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly mayHang?: boolean;
}

/** Runs an attack against the naive host, which is killed if it hangs. */
export function runNaiveHost(
  deno: string,
  does: string,
  { before = "", timeoutMs = 120_000, mayHang = false }: NaiveOptions = {},
): Promise<NaiveResult> {
  const child = spawn(deno, ["run", "-A", "--quiet", "--no-config", "--unstable-unsafe-proto", "-"], {
    stdio: ["pipe", "pipe", "ignore"],
  });
  const pieces: Buffer[] = [];
  child.stdin.end(naiveSource(does, before, timeoutMs));
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined;
    child.stdout.on("data", (chunk: Buffer) => {
      timer ??= setTimeout(() => child.kill("SIGKILL"), mayHang ? HANGS_MS.expected : HANGS_MS.unexpected);
      pieces.push(chunk);
    });
    child.once("close", (code, signal) => {
      clearTimeout(timer);
      const output = Buffer.concat(pieces).toString("utf8");
      resolve({ how: signal === "SIGKILL" ? "hung" : code === 0 ? "said" : "died", said: output });
    });
  });
}
