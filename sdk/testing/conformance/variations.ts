// Harmless variations of replies, which real programs and networks produce and a script never does. A plugin must
// behave the same with them.

import { type CapabilityCall, channelOf, formatCall, programOf } from "./capability-call.ts";
import { NotChecked, type PluginFunction, Violation } from "./finding.ts";
import type { Fault, FaultInjector } from "./recorded-context.ts";

/** Programs that never print warnings, so a plugin may safely read their stdout and stderr together. */
const QUIET_PROGRAMS = new Set(
  `[ awk blkid cat cut echo findmnt getent grep head hostname id ip kill ls lsblk mountpoint pgrep pidof printenv printf ps readlink realpath sed
   sort ss stat sysctl tail test tr true uname wc which`.split(/\s+/),
);

const WARNING = "Warning: this option is deprecated, and will be removed in a future release.\n";

/** The capabilities that resolve with the whole reply, and so cannot deliver it in pieces. */
const BUFFERED = new Set(["run", "fetch", "fs.readText", "fs.readBytes"]);

/** The fault that adds a warning on stderr to a successful command. */
export function warning(request: CapabilityCall): Fault {
  if (channelOf(request) !== "command" || QUIET_PROGRAMS.has(programOf(request))) return undefined;
  // Leave existing output on stderr as it is, because it may be the program's answer.
  return { rewrite: (reply) => (reply.code === 0 && !reply.stderr ? { ...reply, stderr: WARNING } : reply) };
}

function pieces(request: CapabilityCall): Fault {
  return channelOf(request) === undefined || BUFFERED.has(request.name) ? undefined : "pieces";
}

const VARIATIONS = {
  "ignores-warnings": { faultOf: warning, did: "succeeded with a warning on stderr" },
  "reads-whole-replies": { faultOf: pieces, did: "delivered its reply in pieces" },
} as const;

/** Runs a plugin through its life cycle in a new fake world. Resolves with the first thing that went wrong, if any. */
export type LifeCycle = (
  fault: FaultInjector,
) => Promise<{ readonly seen: string; readonly work: PluginFunction } | undefined>;

/** Throws Violation if the life cycle goes wrong only with the rule's variation. */
export async function checkVariation(rule: keyof typeof VARIATIONS, lifeCycle: LifeCycle): Promise<void> {
  const { faultOf, did } = VARIATIONS[rule];
  const varied: CapabilityCall[] = [];
  const failure = await lifeCycle((_at, request) => {
    const fault = faultOf(request);
    if (fault !== undefined) varied.push(request);
    return fault;
  });
  const last = varied.at(-1);
  if (failure === undefined || last === undefined) return;

  // Another rule reports a failure that needs no variation.
  if ((await lifeCycle(() => undefined)) !== undefined) throw new NotChecked(`Even without a fault, ${failure.seen}`);
  const seen = `when \`${formatCall(last)}\` ${did}, ${failure.seen}`;
  throw new Violation(rule, seen, last.trace, failure.work);
}
