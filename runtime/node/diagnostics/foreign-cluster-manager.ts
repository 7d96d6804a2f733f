// Detects Pacemaker or Heartbeat on this machine. Either may run its own services beside Systole.
// A service that both manage is started twice as soon as they disagree about membership, which loses data.

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { parseXml, XmlError } from "../../formats/xml.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import { eachInSteps, runToCompletion, type Steps } from "../../model/steps.ts";
import type { Diagnostic } from "../../model/validate.ts";
import { runInSlices } from "../../os/concurrency.ts";
import { SystoleError, systemCode } from "../../os/errors.ts";
import { allPids, procText } from "../../os/processes/proc.ts";
import { managedObjects, objectsInHaresources } from "./managed-objects.ts";

const PACEMAKER_DIRECTORY = "/var/lib/pacemaker";
const PACEMAKER_CIB = `${PACEMAKER_DIRECTORY}/cib/cib.xml`;
const HARESOURCES = "/etc/ha.d/haresources";
const RECHECK_INTERVAL_MS = 30_000;

/** Access to the machine, replaceable in tests. */
export interface MachineProbe {
  /** The pid of the process with that name, outside any container. */
  processOf(name: string): Steps<number | undefined>;
  /** Returns "" for a missing or unreadable file. */
  read(path: string): string;
  /** Resolves symbolic links, because a disk has many names. */
  resolve(path: string): string;
}

export interface ForeignManager {
  /** Such as "Pacemaker (process 12)". */
  readonly who: string;
  /** The resources of this cluster that the other cluster manager manages too. */
  readonly shared: readonly string[];
}

const thisMachine: MachineProbe = {
  *processOf(name) {
    // Scanning all processes is slow, and most machines have no Pacemaker.
    if (name === "pacemakerd" && !existsSync(PACEMAKER_DIRECTORY)) return undefined;
    let found: number | undefined;
    yield* eachInSteps(allPids(), (pid) => {
      if (found !== undefined) return;
      if (procText(`${pid}/comm`)?.trim() === name && runsHere(procText(`${pid}/status`) ?? "")) found = pid;
    });
    return found;
  },
  read: readOrEmpty,
  resolve(path) {
    try {
      return realpathSync(path);
    } catch {
      return path; // Absent now, such as a disk that another node has attached.
    }
  },
};

/**
 * Whether a process is alive and outside any container, judged by its /proc/PID/status, which every user may read. A
 * process in a container has several pids, and a terminated process is a zombie.
 */
export function runsHere(status: string): boolean {
  return status !== "" && !/^(NSpid:\s+\d+\s+\d|State:\s+[ZX])/m.test(status);
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return "";
  }
}

/** The resources of this cluster that manage any of these objects. */
function sharedWith(cib: Element, objects: readonly string[], { resolve }: MachineProbe): readonly string[] {
  const theirs = new Set(objects);
  return [...managedObjects(cib, resolve)]
    .filter(([, own]) => own.some((object) => theirs.has(object)))
    .map(([id]) => id);
}

function objectsOfPacemaker(text: string, localCib: Element, { resolve }: MachineProbe): readonly string[] {
  if (text === "") return [];
  try {
    return [...managedObjects(parseXml(text), resolve, localCib).values()].flat();
  } catch (error) {
    if (error instanceof XmlError) return [];
    throw error;
  }
}

function* searchForeignManager(cib: Element, probe: MachineProbe = thisMachine): Steps<ForeignManager | undefined> {
  const pacemaker = yield* probe.processOf("pacemakerd");
  if (pacemaker !== undefined)
    return {
      who: `Pacemaker (process ${pacemaker})`,
      shared: sharedWith(cib, objectsOfPacemaker(probe.read(PACEMAKER_CIB), cib, probe), probe),
    };
  // Heartbeat runs services itself only if `haresources` lists some.
  const haresources = probe.read(HARESOURCES);
  if (!/^\s*[^#\s]/m.test(haresources)) return undefined;
  const heartbeat = yield* probe.processOf("heartbeat");
  if (heartbeat === undefined) return undefined;
  const shared = sharedWith(cib, objectsInHaresources(haresources, probe.resolve), probe);
  return { who: `Heartbeat (process ${heartbeat})`, shared };
}

function formatConflict({ who, shared }: ForeignManager): string {
  if (shared.length === 0)
    return `${who} runs services on this machine, too. Give no service to both: each would start it while the other runs it.`;
  const what = shared.length === 1 ? `the resource ${shared[0]}` : `the resources ${shared.join(", ")}`;
  return `${who} runs on this machine and has ${what}, too. Both would start them, and data would be lost. Stop it on all nodes, or take them out of one of the two configurations.`;
}

/**
 * The check at startup.
 * @throws SystoleError `other-cluster` when both would run the same resources.
 */
export function refuseForeignManager(cib: Element, probe?: MachineProbe): void {
  const [problem] = foreignManagerProblems(cib, probe);
  if (problem?.severity === "error")
    throw new SystoleError("other-cluster", `The node does not start: ${problem.text}`);
}

/** Checks periodically, because the other manager may start later during boot. Reports each finding once. */
export function watchForeignManagers(
  timers: Pick<Timers, "after">,
  cib: () => Element,
  report: (level: "warn" | "error", text: string) => void,
  probe?: MachineProbe,
): void {
  let reported: string | undefined;

  const check = async (): Promise<void> => {
    const manager = await runInSlices(searchForeignManager(cib(), probe));
    const text = manager && formatConflict(manager);
    if (manager !== undefined && text !== undefined && text !== reported)
      report(manager.shared.length === 0 ? "warn" : "error", text);
    reported = text;
    timers.after(RECHECK_INTERVAL_MS, check);
  };
  timers.after(0, check);
}

/** The check for a configuration that is about to be applied. */
export function foreignManagerProblems(cib: Element, probe?: MachineProbe): readonly Diagnostic[] {
  const manager = runToCompletion(searchForeignManager(cib, probe));
  if (manager === undefined) return [];
  const severity = manager.shared.length === 0 ? ("warning" as const) : ("error" as const);
  return [{ severity, code: "other-cluster", element: "cib", path: "/cib", text: formatConflict(manager) }];
}
