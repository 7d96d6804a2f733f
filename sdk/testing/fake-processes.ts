// Processes of the fake world: its daemon, and those that the instance has not started.

import { isDeepStrictEqual } from "node:util";
import type { Daemon, DaemonState, Processes, ProcessQuery } from "../context.ts";
import { AgentError } from "../errors.ts";
import type { PreflightResult } from "../preflight-result.ts";
import { isStoppableCopy } from "../processes/copies.ts";
import type { DaemonCopy, ListenAddress, ProcessIdentity } from "../processes/types.ts";
import type { FakeGuard } from "./fake-pipe.ts";

const BOOT_ID = "00000000-0000-4000-8000-000000000000";

/** A process in a fake world. */
export interface FakeProcess {
  readonly identity: ProcessIdentity;
  readonly environment: Readonly<Record<string, string>>;
  /** Program and arguments. */
  readonly command?: readonly string[];
  /** Where it listens, written as the plugin writes it. `all`: wherever the plugin looks. */
  readonly addresses?: readonly ListenAddress[] | "all";
  readonly parent?: number;
  readonly isFrozen?: boolean;
  /** Replaces the effect of signals, even of SIGKILL. By default, all but SIGCONT and SIGHUP end the process. */
  readonly onSignal?: (signal: string) => void;
}

interface FakeDeps {
  readonly options: { readonly programs?: readonly string[] };
  readonly world: { readonly signals: string[] };
  readonly daemon: FakeDaemon;
  readonly processes: FakeProcess[];
  readonly guard: FakeGuard;
}

function isSame(a: ProcessIdentity, b: ProcessIdentity): boolean {
  return a.pid === b.pid && a.startTicks === b.startTicks;
}

function deliver(processes: FakeProcess[], identity: ProcessIdentity, signal: string): void {
  const target = processes.find((process) => isSame(process.identity, identity));
  if (target === undefined) return;

  if (target.onSignal !== undefined) target.onSignal(signal);
  else if (signal !== "SIGCONT" && signal !== "SIGHUP") processes.splice(processes.indexOf(target), 1);
}

export function asProcess({ identity, program, args }: NonNullable<FakeDaemon["running"]>): FakeProcess {
  return { identity, environment: {}, command: [program, ...args], addresses: "all" };
}

function fakeCopies({
  daemon,
  processes,
  guard,
}: FakeDeps): Required<Pick<Daemon, "findCopies" | "adoptCopy" | "stopCopy">> {
  const found: DaemonCopy[] = [];
  return {
    async findCopies(program, args, wanted, { configuredBy, paths = [] } = {}) {
      await guard();
      const all = daemon.running === undefined ? processes : [...processes, asProcess(daemon.running)];
      const copies = all.flatMap(({ identity, command = [], addresses: bound = [] }): DaemonCopy[] => {
        const addresses = wanted.filter(
          (address) => bound === "all" || bound.some((held) => isDeepStrictEqual(held, address)),
        );
        const hasCommand = isDeepStrictEqual(command, [program, ...args]);
        const match = hasCommand ? "command" : command[0] === program ? "program" : "address";
        const startedBy = identity === daemon.running?.identity ? "instance" : "other";
        const name = command[0]?.split("/").at(-1) ?? "unnamed";
        const hasFile = configuredBy !== undefined && match === "program" && command.includes(paths[0] ?? "");
        return hasCommand || hasFile || addresses.length > 0 ? [{ identity, name, startedBy, match, addresses }] : [];
      });

      found.push(...copies);
      return copies;
    },
    async adoptCopy(identity) {
      await guard();
      const index = processes.findIndex((process) => isSame(process.identity, identity));
      if (index < 0 || daemon.running !== undefined || daemon.leftBehind.length > 0) return false;

      const [program = "", ...args] = processes.splice(index, 1)[0]?.command ?? [];
      Object.assign(daemon, { running: { program, args, identity }, ended: undefined });
      return true;
    },
    async stopCopy(identity, { signal = "SIGTERM" } = {}) {
      await guard();
      if (!found.some((copy) => isStoppableCopy(copy) && isDeepStrictEqual(copy.identity, identity)))
        throw new AgentError("generic", `Process ${identity.pid} is not a stoppable copy that this call has found.`);

      deliver(processes, identity, signal);
      deliver(processes, identity, "SIGKILL");
      if (processes.some((process) => isSame(process.identity, identity)))
        throw new AgentError("generic", `Process ${identity.pid} survives SIGKILL.`);
    },
  };
}

/** The state of the fake world's one daemon. */
export interface FakeDaemon {
  running:
    | { readonly program: string; readonly args: readonly string[]; readonly identity: ProcessIdentity }
    | undefined;
  /** The identity of the process that `freezeDaemon` has frozen. */
  frozen?: ProcessIdentity | undefined;
  ended: string | undefined;
  leftBehind: readonly number[];
  /** How often the daemon has been started. */
  started: number;
  /** Differs between worlds, so that their processes never have the same identity. */
  readonly baseTicks: number;
}

export function fakeDaemon(deps: FakeDeps): Required<Daemon> {
  const { options, world, daemon, guard } = deps;
  return {
    ...fakeCopies(deps),
    async start(program: string, args: readonly string[] = []): Promise<ProcessIdentity> {
      await guard();
      if (daemon.running !== undefined) return daemon.running.identity;
      if (daemon.leftBehind.length > 0)
        throw new AgentError("generic", `Pids ${daemon.leftBehind.join(", ")} are left behind.`);
      if (options.programs?.includes(program) === false)
        throw new AgentError("not-installed", `The program ${program} is not installed on this node.`);

      daemon.started += 1;
      daemon.running = {
        program,
        args,
        identity: { pid: 1_000 + daemon.started, startTicks: daemon.baseTicks + daemon.started, bootId: BOOT_ID },
      };
      daemon.ended = undefined;
      return daemon.running.identity;
    },
    async check(program: string): Promise<PreflightResult> {
      await guard();
      if (options.programs?.includes(program) !== false) return "ready";
      return { notReady: `The program ${program} is not installed.`, cause: "local" };
    },
    async adopt(): Promise<DaemonState> {
      await guard();
      const identity = daemon.running?.identity;
      if (identity !== undefined)
        return { identity, leftBehind: [], ...(identity === daemon.frozen && { isFrozen: true }) };
      return { leftBehind: daemon.leftBehind, ...(daemon.ended === undefined ? {} : { ended: daemon.ended }) };
    },
    async signal(signal: string): Promise<void> {
      await guard();
      if (daemon.running === undefined) throw new AgentError("generic", "It does not run.");
      world.signals.push(signal);
    },
    async stop(): Promise<void> {
      await guard();
      Object.assign(daemon, { running: undefined, ended: undefined, leftBehind: [] });
    },
  };
}

export function fakeProcesses({ daemon, processes, guard }: FakeDeps): Processes {
  return {
    bootId: () => guard().then(() => BOOT_ID),
    async find(query: ProcessQuery): Promise<readonly ProcessIdentity[]> {
      await guard();
      const all = daemon.running === undefined ? processes : [...processes, daemon.running];
      if ("identities" in query)
        return query.identities.filter((wanted) => all.some(({ identity }) => isSame(identity, wanted)));
      const [name = "", ...value] = query.marker.split("=");
      return processes
        .filter(({ environment }) => environment[name] === value.join("="))
        .map(({ identity }) => identity);
    },
    async kill(identities: readonly ProcessIdentity[]): Promise<void> {
      await guard();
      for (const identity of identities) deliver(processes, identity, "SIGKILL");
    },
    signal: (identity, signal) => guard().then(() => deliver(processes, identity, signal)),
    async inspect(pid) {
      await guard();
      const ofDaemon = daemon.running && {
        ...asProcess(daemon.running),
        isFrozen: daemon.running.identity === daemon.frozen,
      };
      const found = [...processes, ofDaemon].find((process) => process?.identity.pid === pid);
      if (found === undefined) return undefined;

      const { identity, parent = 1, isFrozen = false, command } = found;
      return { identity, parent, isFrozen, ...(command && { command }) };
    },
  };
}
