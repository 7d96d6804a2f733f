// `ctx.daemon`: starts, adopts and stops the long-lived service processes of instances.
//
// A daemon outlives Systole: it has its own session and writes to a file. After a restart it is found by the recorded
// identity, verified against the live process. daemon-processes.ts finds its descendants. Its control group, token and
// mark are recorded before the start, so that a node that crashes meanwhile does not start the service twice.
//
// A token (a random name) and a mark (a number in a resource limit) are inherited by the daemon's descendants. See
// os/processes/README.md.

import { randomUUID } from "node:crypto";
import { isMainThread } from "node:worker_threads";
import { AgentError } from "../../../sdk/errors.ts";
import type { Daemon, DaemonOptions, DaemonState, DaemonStop, ProcessIdentity } from "../../../sdk/mod.ts";
import { quotedOutput } from "../../../sdk/quoted-output.ts";
import { given } from "../../kernel/objects.ts";
import { plainText } from "../../model/one-line.ts";
import { agentMarkOf } from "../../model/plugins/agent-lines.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { resultWithin } from "../../os/deadline.ts";
import { createGroup, releaseGroup } from "../../os/processes/control-groups.ts";
import { bootId, lives } from "../../os/processes/find.ts";
import { freeMark, markProcess, newMark } from "../../os/processes/marks.ts";
import { liveFacts, procText } from "../../os/processes/proc.ts";
import { registerService } from "../../os/processes/service-search.ts";
import { TOKEN_NAME } from "../../os/processes/tokens.ts";
import type { Child } from "../../os/programs/child.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { startChild } from "../../os/programs/run.ts";
import { startWith } from "../../os/programs/user.ts";
import { STARTED_KEY } from "../../services/start-records/records.ts";
import { AgentLog } from "./agent-log.ts";
import { withSupervisor } from "./daemon-adoption.ts";
import { closeOutput, type LogFile, OutputGuard } from "./daemon-output.ts";
import { DaemonProcesses, findUnrecorded } from "./daemon-processes.ts";
import {
  type DaemonRecord,
  type Intention,
  readRecord,
  removeRecord,
  type Supervisor,
  writeRecord,
} from "./daemon-record.ts";
import { signalLeader, stopDaemon } from "./daemon-stop.ts";
import type { StopCall } from "./grace-period.ts";
import { OutputAppender } from "./output-appender.ts";
import {
  expireOutput,
  lastLogFile,
  managedLogFile,
  managedOutput,
  numberedInstances,
  ownsOutput,
  prepareOutput,
} from "./output-directory.ts";
import { lastOutput, type OutputPage, type PageRequest, readPage } from "./output-reader.ts";
import type { InstanceState, StateStore } from "./state.ts";

type Redact = (text: string) => string;

/** The call that starts a daemon. */
interface StartCall {
  readonly instance: string;
  readonly signal: AbortSignal;
  readonly redact: Redact;
  readonly forResource: string | undefined;
}

export interface HostDaemon extends Pick<Daemon, "start" | "adopt" | "signal" | "stop"> {
  stop(options?: DaemonStop, call?: StopCall): Promise<void>;
  /** Records a running process as the daemon, in place of one that has ended. */
  takeOver(identity: ProcessIdentity, supervisor: Supervisor): Promise<void>;
  /** The daemon and all that it has started. */
  processes(): Promise<readonly ProcessIdentity[]>;
}

/** The output of the current and earlier daemons of instances, with the lines of their agents. */
export interface DaemonOutput {
  /** Undefined if the instance has written nothing on this node. */
  read(instance: string, request: PageRequest): Promise<OutputPage | undefined>;
  /** The lines of the agent, if `read` lacks them because the service writes to a `logFile`. */
  readAgentLines(instance: string, request: PageRequest): Promise<OutputPage | undefined>;
  /** The journal of the instance's systemd unit. Undefined if it has nothing of that unit. */
  readJournal(instance: string, unit: string, request: PageRequest): Promise<OutputPage | undefined>;
  /** The numbered instances of a clone that have output here, such as `db:0`. */
  numberedInstances(resource: string): Promise<string[]>;
}

export interface Daemons {
  /**
   * The daemon of an instance, for the call with this `signal`. `redact` is applied to quoted output. For
   * `forResource`, see `RunContext`.
   */
  of(instance: string, signal: AbortSignal, redact?: Redact, forResource?: string): HostDaemon;
  /** Whether this instance has a daemon that was started and not stopped. */
  has(instance: string): boolean;
  /**
   * For the report of a failure: how the daemon has ended, or what a running one has printed last. Undefined if there
   * is nothing to tell, or if the agent has passed this exit on in its `reason`.
   */
  describe(instance: string, reason?: string): Promise<string | undefined>;
  readonly output: DaemonOutput;
  readonly agentLog: AgentLog;
  /** Call before a start. Deletes the output of a former resource with this id. */
  claimOutput(instance: string): void;
  /** Waits briefly until the lines of agents are written. */
  flushAgentLog(): Promise<void>;
  stopAll(signal: AbortSignal): Promise<void>;
  /** Deletes the old output of instances that are not configured and have no daemon. */
  expireOutput(isConfigured: (instance: string) => boolean): Promise<void>;
  /** Stops watching the log files. The daemons keep running. */
  close(): void;
}

export interface DaemonDeps {
  readonly states: StateStore;
  /** Directory for the log files that the host manages. */
  readonly outputFolder: string;
  readonly childEnvironment: Readonly<Record<string, string>>;
  /** When the configured resource got its id. Without that time, all output under the id counts as its own. */
  readonly createdEpochMs?: (instance: string) => number | undefined;
}

/** The last process that this node has started for each instance. */
type Exits = Map<string, Pick<Child, "pid" | "exited">>;

/** How long to wait for the exit status. Its event arrives after /proc shows the exit. */
const EXIT_EVENT_DELAY_MS = 500;
/** How long the report of an exit waits for the daemon's last output. */
const QUOTE_TIMEOUT_MS = 1_000;
const FORMER_DAEMON = "Its process was started for a former resource with this id. Restart it to see its output.";

/**
 * The last output of daemons that have ended, not yet redacted. Cached, because the monitor and the stop that recovers
 * a service both ask.
 */
const lastWords = new WeakMap<DaemonRecord, Promise<string>>();

/**
 * The starts that are queued or under way, as promises that never reject. A search waits for them, or it would miss
 * one.
 */
const launches = new WeakMap<InstanceState, Promise<unknown>>();

function processesOf(record: DaemonRecord, instance: string, { states }: DaemonDeps): DaemonProcesses {
  return new DaemonProcesses(states.of(instance), record);
}

/** Frees the mark and the control group of a daemon that is gone. */
function freeTracking({ mark, group }: Pick<Intention, "mark" | "group"> = {}): void {
  freeMark(mark);
  if (group !== undefined) releaseGroup(group);
}

/** The daemon that was started and not stopped. If only the intent was recorded, its process is searched. */
async function knownDaemon(instance: string, deps: DaemonDeps): Promise<DaemonRecord | undefined> {
  const state = deps.states.of(instance);
  while (launches.has(state)) await launches.get(state);
  const written = readRecord(state);
  if (written === undefined) return undefined;
  if ("identity" in written)
    return (written.group ?? written.mark) === undefined ? await withMark(written, instance, deps) : written;

  const identity = await findUnrecorded(written);
  // Another call has changed the record during the search.
  if (readRecord(state) !== written) return await knownDaemon(instance, deps);
  // It never started, or has exited without descendants.
  if (identity === undefined) {
    freeTracking(written);
    removeRecord(state);
    return undefined;
  }

  const { bootId: _, ...members } = written;
  const found = { identity, ...members };
  writeRecord(state, found);
  return found;
}

/** Marks the processes of a daemon that has neither a group nor a mark, such as one that the node has not started. */
async function withMark(known: DaemonRecord, instance: string, deps: DaemonDeps): Promise<DaemonRecord> {
  const mark = lives(known.identity) ? newMark() : undefined;
  if (mark === undefined) return known;

  for (const { pid } of await processesOf(known, instance, deps).list()) markProcess(pid, mark);
  const marked = { ...known, mark };
  writeRecord(deps.states.of(instance), marked);
  return marked;
}

async function takeOver(identity: ProcessIdentity, supervisor: Supervisor, instance: string, deps: DaemonDeps) {
  const state = deps.states.of(instance);
  const program = procText(`${identity.pid}/comm`)?.trim() ?? "The daemon";
  const logFile = managedOutput(deps.outputFolder, instance);
  const record = { identity, token: randomUUID(), supervisor, program, logFile };

  freeTracking(readRecord(state));
  writeRecord(state, record);
  await withMark(record, instance, deps);
}

function logFileOf(known: DaemonRecord | Intention, instance: string, { outputFolder }: DaemonDeps): LogFile {
  const { logFile: path, output: file } = known;
  const pid = "identity" in known ? known.identity.pid : 0;
  return { path, file, pid, named: path !== managedOutput(outputFolder, instance) };
}

/** False if the output under this name may be that of a former resource. */
async function isOwnOutput(instance: string, deps: DaemonDeps): Promise<boolean> {
  const createdEpochMs = deps.createdEpochMs?.(instance);
  return createdEpochMs === undefined || (await ownsOutput(deps.outputFolder, instance, createdEpochMs));
}

/** Whether the instance was started and not stopped. It may still be a former resource with this id then. */
function isStarted(instance: string, { states }: DaemonDeps): boolean {
  const state = states.of(instance);
  const known = readRecord(state);
  return state.get(STARTED_KEY) !== undefined || (known !== undefined && "identity" in known && lives(known.identity));
}

async function lastOutputOf(record: DaemonRecord, instance: string, deps: DaemonDeps): Promise<string> {
  // The output of an adopted daemon goes elsewhere.
  if (record.supervisor !== undefined) return "";
  if (!(await resultWithin(QUOTE_TIMEOUT_MS, isOwnOutput(instance, deps)))) return "";
  return await lastOutput(logFileOf(record, instance, deps), record.outputStart ?? 0, QUOTE_TIMEOUT_MS);
}

/** Describes the end of a daemon. `exit` says how it has ended, and `ended` adds its last output. */
async function formatExit(
  record: DaemonRecord,
  instance: string,
  deps: DaemonDeps,
  exits: Exits,
  redact: Redact,
): Promise<{ readonly exit: string; readonly ended: string }> {
  const reading = lastWords.get(record) ?? lastOutputOf(record, instance, deps);
  lastWords.set(record, reading);
  const child = exits.get(instance);
  const status = child?.pid === record.identity.pid ? await resultWithin(EXIT_EVENT_DELAY_MS, child.exited) : undefined;

  const code = status === undefined ? "an unknown exit status" : `exit code ${status.code}`;
  const how = status?.signal === undefined ? `with ${code}` : `by ${status.signal}`;
  const exit = plainText(`${record.program} (pid ${record.identity.pid}) ended ${how}`);
  return { exit, ended: exit + plainText(quotedOutput(redact(await reading))) };
}

async function describe(instance: string, deps: DaemonDeps, exits: Exits, redact: Redact, reason: string) {
  const record = readRecord(deps.states.of(instance));
  if (record === undefined || !("identity" in record) || record.identity.bootId !== bootId()) return undefined;
  if (!lives(record.identity)) {
    const { exit, ended } = await formatExit(record, instance, deps, exits, redact);
    return reason.includes(redact(exit)) ? undefined : ended;
  }

  const quote = quotedOutput(redact(await lastOutputOf(record, instance, deps)));
  return quote === "" ? undefined : plainText(`${record.program} (pid ${record.identity.pid}) is running${quote}`);
}

async function currentLogFile(instance: string, deps: DaemonDeps) {
  const known = readRecord(deps.states.of(instance));
  const isRunning = known !== undefined && "identity" in known && lives(known.identity);
  const logFile = isRunning ? logFileOf(known, instance, deps) : await lastLogFile(deps.outputFolder, instance);
  return { logFile, isRunning };
}

function outputOf(deps: DaemonDeps): DaemonOutput {
  return {
    async read(instance, request) {
      // This check comes first: after a claim, the files of the former resource are gone.
      const isOwn = await isOwnOutput(instance, deps);
      const { logFile, isRunning } = await currentLogFile(instance, deps);
      if (!isOwn) return isRunning ? { problem: FORMER_DAEMON } : undefined;

      return await readPage(instance, logFile, { ...request, holdsPartialLine: request.holdsPartialLine && isRunning });
    },
    async readAgentLines(instance, request) {
      if (!(await isOwnOutput(instance, deps)) || !(await currentLogFile(instance, deps)).logFile.named)
        return undefined;

      // The file may also have the output of a start without `logFile`.
      const page = await readPage(instance, managedLogFile(deps.outputFolder, instance), request);
      return page && "lines" in page ? { ...page, lines: page.lines.filter(agentMarkOf) } : page;
    },
    readJournal: async (...args) => (await import("./journal-reader.ts")).readJournal(...args),
    numberedInstances: (resource) => numberedInstances(deps.outputFolder, resource),
  };
}

/** The state of an instance's daemon: running, ended (with the processes that it left behind), or never started. */
async function adopt(instance: string, deps: DaemonDeps, exits: Exits, redact: Redact): Promise<DaemonState> {
  const state = deps.states.of(instance);
  const record = await knownDaemon(instance, deps);
  if (record === undefined) return { leftBehind: [] };
  if (record.identity.bootId !== bootId()) {
    removeRecord(state);
    return { leftBehind: [], ended: `${record.program} ended with the restart of the machine` };
  }

  const facts = liveFacts(record.identity);
  if (facts !== undefined)
    return { identity: record.identity, leftBehind: [], ...(facts.isFrozen && { isFrozen: true }) };

  const left = await processesOf(record, instance, deps).list();
  const { ended } = await formatExit(record, instance, deps, exits, redact);
  const output = redact((await lastWords.get(record)) ?? "");
  return { leftBehind: left.map(({ pid }) => pid), ended, ...(output === "" ? {} : { output }) };
}

async function listProcesses(instance: string, deps: DaemonDeps): Promise<ProcessIdentity[]> {
  const known = await knownDaemon(instance, deps);
  return known === undefined ? [] : await processesOf(known, instance, deps).list();
}

const oneAtATime = concurrencyLimit(1);

/**
 * Waits for a turn of the event loop. A launch creates files in this thread, so other work must run between two
 * launches.
 */
function yieldToEventLoop(): Promise<void> {
  return oneAtATime(() => new Promise((resolve) => setImmediate(resolve)));
}

/** Records the intent, spawns, then records the identity, so that the daemon never runs unrecorded. */
async function launch(
  program: string,
  args: readonly string[],
  options: DaemonOptions,
  deps: DaemonDeps,
  { instance, signal, forResource }: StartCall,
): Promise<{ child: Child; identity: ProcessIdentity }> {
  const boot = bootId();
  if (boot === undefined) throw new AgentError("unimplemented", "Daemons need Linux: there is no /proc here.");

  const token = randomUUID();
  const directory = options.directory ?? "/";
  const started = startWith(options, { program, args }, (variables) =>
    environmentFor({ ...deps.childEnvironment, [TOKEN_NAME]: token }, { ...variables, ...options.env }),
  );
  const { logFile, output } = await prepareOutput(deps.outputFolder, instance, options.logFile, signal);

  const state = deps.states.of(instance);
  freeTracking(readRecord(state));
  const group = createGroup(`daemon-${token}`);
  const mark = group === undefined ? newMark() : undefined;
  const tracking = given({ group, mark });
  const members = { token, ...tracking, program, logFile, output: output.identity, outputStart: output.start };

  let child: Child | undefined;
  try {
    writeRecord(state, { bootId: boot, ...members });
    const { descriptor, path } = output.file;
    const request = { role: "service", ...started, directory, mark, output: descriptor ?? path } as const;
    child = await startChild(program, request, { signal, forResource, tracking: { token, group } }).catch(
      (error: unknown) => {
        // After an abort, the process may exist. The intent then stays, and the next call searches for it.
        if (!signal.aborted) removeRecord(state);
        throw error;
      },
    );

    const identity = { pid: child.pid, startTicks: child.startTicks, bootId: boot };
    try {
      writeRecord(state, { identity, ...members });
    } catch (error) {
      child.signalGroup("SIGKILL");
      throw error;
    }

    registerService(child.pid, token, child.exited);
    processesOf({ identity, ...members }, instance, deps).followStart();
    return { child, identity };
  } finally {
    if (readRecord(state)?.token !== token) freeTracking(tracking);
    void closeOutput(output, child);
  }
}

/** A write claims the file for the configured resource, unless what runs under the id may be a former one. */
function writersOf(
  appender: OutputAppender,
  deps: DaemonDeps,
): Pick<Daemons, "agentLog" | "claimOutput" | "flushAgentLog"> {
  const append = (instance: string, text: string): void =>
    appender.append(instance, text, isStarted(instance, deps) ? undefined : deps.createdEpochMs?.(instance));
  return {
    agentLog: new AgentLog(append),
    claimOutput: (instance) => append(instance, ""),
    flushAgentLog: () => appender.flush(),
  };
}

export function openDaemons(deps: DaemonDeps): Daemons {
  const { states, outputFolder } = deps;
  const exits: Exits = new Map();
  /** For each instance with a daemon, the redactor of its latest call, which knows its secrets. */
  const redactors = new Map<string, Redact>();
  const outputs = new OutputGuard();
  const appender = new OutputAppender(outputFolder);
  const has = (instance: string): boolean => readRecord(states.of(instance)) !== undefined;
  const guardOutput = (instance: string): void => {
    const known = readRecord(states.of(instance));
    if (known !== undefined) outputs.guard(instance, logFileOf(known, instance, deps));
  };
  // The log files are guarded only in the main thread. A transport has daemons too, but the network thread must not
  // block.
  if (isMainThread) for (const instance of states.instances()) guardOutput(instance);

  const start = async (
    program: string,
    args: readonly string[],
    options: DaemonOptions,
    call: StartCall,
  ): Promise<ProcessIdentity> => {
    const { instance, signal, redact } = call;
    const state = states.of(instance);
    await appender.settle(instance, signal);
    const before = await adopt(instance, deps, exits, redact);
    signal.throwIfAborted();
    if (before.identity !== undefined) return before.identity;
    if (before.leftBehind.length > 0) {
      throw new AgentError(
        "generic",
        `${before.ended}; it left pids ${before.leftBehind.join(", ")} behind: a stop is needed before the next start.`,
      );
    }

    if (call.forResource !== undefined) await yieldToEventLoop();
    signal.throwIfAborted();
    if (launches.has(state)) return await start(program, args, options, call);

    const launched = launch(program, args, options, deps, call)
      .then(({ child, identity }) => {
        exits.set(instance, child);
        redactors.set(instance, redact);
        guardOutput(instance);
        return identity;
      })
      .finally(() => launches.delete(state));
    launches.set(state, Promise.allSettled([launched]));
    return await launched;
  };

  const stop = async (instance: string, options: DaemonStop, signal: AbortSignal, call?: StopCall): Promise<void> => {
    await appender.flush(instance);
    const record = await knownDaemon(instance, deps);
    if (record === undefined) return;
    const stopProcesses = () => stopDaemon(record.identity, processesOf(record, instance, deps), options, signal, call);
    if (record.identity.bootId === bootId()) await withSupervisor(record.supervisor, stopProcesses, signal);
    removeRecord(states.of(instance));
    freeTracking(record);
    exits.delete(instance);
    redactors.delete(instance);
    outputs.release(instance);
  };

  return {
    of(instance, signal, ofCall, forResource) {
      if (ofCall !== undefined && has(instance)) redactors.set(instance, ofCall);
      const redact = ofCall ?? ((text) => text);
      return {
        start: (program, args = [], options = {}) =>
          start(program, args, options, { instance, signal, redact, forResource }),
        async takeOver(identity, supervisor) {
          await takeOver(identity, supervisor, instance, deps);
          redactors.set(instance, redact);
        },
        processes: () => listProcesses(instance, deps),
        adopt: () => adopt(instance, deps, exits, redact),
        async signal(name) {
          await appender.flush(instance);
          return signalLeader(name, await adopt(instance, deps, exits, redact));
        },
        stop: (options = {}, call = undefined) => stop(instance, options, signal, call),
      };
    },
    has,
    async describe(instance, reason = "") {
      const redact = redactors.get(instance);
      return redact && (await describe(instance, deps, exits, redact, reason));
    },
    output: outputOf(deps),
    ...writersOf(appender, deps),
    expireOutput: (isConfigured) =>
      expireOutput(outputFolder, (instance) => isConfigured(instance) || has(instance) || isStarted(instance, deps)),
    async stopAll(signal) {
      await Promise.all(states.instances().map((instance) => stop(instance, {}, signal)));
    },
    close: () => outputs.close(),
  };
}
