// Fence device for nodes that are processes on this machine, for demonstrations and tests. It kills the target and
// everything that it started.
//
// A target is identified by an environment variable of its node. The plugin host finds the node's services even if they
// have overwritten their environment or left their session, and the node is dead. "off" means that none of these
// processes is alive; a zombie is not. A node on another machine would also look "off", hence the parameter bootId.

import {
  AgentError,
  backoff,
  defineFenceDevice,
  type Processes,
  type ProcessIdentity,
  pollUntil,
  Type,
  Words,
} from "systole/sdk";

/** "off" needs this many empty scans. */
const EMPTY_SCANS = 2;
/** A target that still has new processes after this many rounds cannot be fenced by this device. */
const MAXIMUM_ROUNDS = 20;

/**
 * When each target was last observed gone after a power-off. A process that appears later was restarted, perhaps by a
 * supervisor: the fence has succeeded, and the new process must not be killed in place of the old one.
 */
const seenOffMs = new Map<string, number>();
/**
 * How long an entry of `seenOffMs` counts. The reading after a power-off comes at once, and a later one scans again.
 */
const SEEN_FOR_MS = 5_000;

function wasJustSeenOff(mark: string): boolean {
  const atMs = seenOffMs.get(mark);
  seenOffMs.delete(mark);
  return atMs !== undefined && performance.now() - atMs < SEEN_FOR_MS;
}

/** The entry `NAME=VALUE` in the environment that identifies the target's processes. */
function markOf(params: { readonly marker: string; readonly value: string }, target: string): string {
  return `${params.marker}=${params.value.replaceAll("{node}", target)}`;
}

/** Why this machine's processes say nothing about the target; undefined if they do. */
async function machineMismatch(processes: Processes, wanted: string | undefined): Promise<string | undefined> {
  // A failover waits for fencing, so needless host calls are avoided.
  if (wanted === undefined) return undefined;
  const here = await processes.bootId();
  if (wanted === here) return undefined;
  return `this machine's boot id is ${here}, not ${wanted}: the victim's processes cannot be seen from here`;
}

/** A single scan can miss the child of a process that forked and exited meanwhile. */
async function scan(mark: string, processes: Processes): Promise<readonly ProcessIdentity[]> {
  for (let count = 0; count < EMPTY_SCANS; count += 1) {
    const found = await processes.find({ marker: mark });
    if (found.length > 0) return found;
  }
  return [];
}

/** A process that the last reading of each target has found. While it lives, no scan is needed. */
const witnesses = new Map<string, ProcessIdentity>();

async function isOn(mark: string, processes: Processes): Promise<boolean> {
  const known = witnesses.get(mark);
  if (known !== undefined && (await processes.find({ identities: [known] })).length > 0) return true;

  const [found] = await scan(mark, processes);
  if (found === undefined) witnesses.delete(mark);
  else witnesses.set(mark, found);
  return found !== undefined;
}

async function killAll(mark: string, processes: Processes, sleep: (ms: number) => Promise<void>): Promise<void> {
  for (let round = 0; round < MAXIMUM_ROUNDS; round += 1) {
    const victims = await processes.find({ marker: mark });
    if (victims.length === 0 && (await scan(mark, processes)).length === 0) return;
    await processes.kill(victims);
    const areGone = async () => (await processes.find({ identities: victims })).length === 0;
    await pollUntil({ sleep }, { interval: backoff(1, 16) }, areGone);
  }
  throw new AgentError(
    "generic",
    `Processes with ${mark} were killed ${MAXIMUM_ROUNDS} times and there are new ones: something outside starts them again.`,
  );
}

export default defineFenceDevice({
  name: "process-power",
  summary: "Kills all processes of a node on this same machine, and verifies that they are gone",
  parameters: Type.Object({
    marker: Type.String({
      description: "Name of the environment variable that identifies a node's processes",
      default: "SYSTOLE_POWER_DOMAIN",
      pattern: "^[A-Za-z_][A-Za-z0-9_]*$",
    }),
    value: Type.String({
      description: "Its value for a target; {node} stands for the target's name",
      default: "{node}",
      minLength: 1,
    }),
    bootId: Type.Optional(
      Type.String({
        description: "Boot id of the machine on which the nodes run; on any other, the power is read as unknown",
      }),
    ),
    onProgram: Type.Optional(
      Type.String({ description: "Program that starts a node again; without it, power cannot be switched on" }),
    ),
    onArguments: Words("Its arguments; {node} stands for the node's name", { default: [] }),
  }),
  permissions: { processes: ["{marker}=*"], run: ["{onProgram}"] },
  timeouts: { power: "5s", setPower: "10s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  async power(target, { log, params, processes }) {
    const problem = await machineMismatch(processes, params.bootId);
    if (problem !== undefined) {
      log.warn(`Power of ${target} is unknown: ${problem}.`);
      return "unknown";
    }
    const mark = markOf(params, target);
    if (wasJustSeenOff(mark)) return "off";
    return (await isOn(mark, processes)) ? "on" : "off";
  },
  async setPower(target, want, { params, processes, run, sleep }) {
    const problem = await machineMismatch(processes, params.bootId);
    if (problem !== undefined) throw new AgentError("arguments", `${target} cannot be switched ${want}: ${problem}.`);
    const mark = markOf(params, target);
    seenOffMs.delete(mark);
    witnesses.delete(mark);
    if (want === "off") {
      await killAll(mark, processes, sleep);
      seenOffMs.set(mark, performance.now());
    } else if (params.onProgram !== undefined) {
      await run(
        params.onProgram,
        params.onArguments.map((word) => word.replaceAll("{node}", target)),
      );
    } else {
      throw new AgentError("unimplemented", `${target} cannot be switched on: the device has no onProgram.`);
    }
  },
  async check({ params, processes }) {
    const problem = await machineMismatch(processes, params.bootId ?? (await processes.bootId()));
    if (problem !== undefined) throw new AgentError("arguments", `The device is unusable on this node: ${problem}.`);
  },
});
