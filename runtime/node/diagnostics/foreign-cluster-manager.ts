// Detects Pacemaker or Heartbeat on this machine. Either may run its own services beside Systole.
// A service that both manage is started twice as soon as they disagree about membership, which loses data.

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { parseXml, XmlError } from "../../compat/xml.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { atOnce, eachInSteps, type Steps } from "../../model/steps.ts";
import type { Problem } from "../../model/validate.ts";
import { SystoleError, systemCode } from "../../os/errors.ts";
import { allPids, procText } from "../../os/processes/proc.ts";
import { inTurns } from "../../os/turns.ts";
import { thingsIn, thingsInHaresources } from "./managed-objects.ts";

const PACEMAKER_FOLDER = "/var/lib/pacemaker";
const PACEMAKER_CIB = `${PACEMAKER_FOLDER}/cib/cib.xml`;
const HARESOURCES = "/etc/ha.d/haresources";
const LOOK_AGAIN_MS = 30_000;

/** Access to the machine, replaceable in tests. */
export interface RivalLook {
  /** The pid of the process with that name, outside any container. */
  processOf(name: string): Steps<number | undefined>;
  /** Returns "" for a missing or unreadable file. */
  read(path: string): string;
  /** Resolves symbolic links, because a disk has many names. */
  resolve(path: string): string;
}

export interface Rival {
  /** Such as "Pacemaker (process 12)". */
  readonly who: string;
  /** Resources of this cluster that the other one manages too. */
  readonly shared: readonly string[];
}

const thisMachine: RivalLook = {
  *processOf(name) {
    // Scanning all processes is slow, and most machines have no Pacemaker.
    if (name === "pacemakerd" && !existsSync(PACEMAKER_FOLDER)) return undefined;
    let found: number | undefined;
    yield* eachInSteps(allPids(), (pid) => {
      if (found !== undefined) return;
      if (procText(`${pid}/comm`)?.trim() === name && runsHere(procText(`${pid}/status`) ?? "")) found = pid;
    });
    return found;
  },
  read: textOf,
  resolve(path) {
    try {
      return realpathSync(path);
    } catch {
      return path; // Absent now, such as a disk that another node has attached.
    }
  },
};

/** Judged by /proc/PID/status, which every user may read: a process in a container has several pids, and a terminated one is a zombie. */
export function runsHere(status: string): boolean {
  return status !== "" && !/^(NSpid:\s+\d+\s+\d|State:\s+[ZX])/m.test(status);
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return "";
  }
}

/** The resources of this cluster that manage any of these objects. */
function sharedWith(cib: Element, things: readonly string[], { resolve }: RivalLook): readonly string[] {
  const theirs = new Set(things);
  return [...thingsIn(cib, resolve)].filter(([, own]) => own.some((one) => theirs.has(one))).map(([id]) => id);
}

function thingsOfPacemaker(text: string, { resolve }: RivalLook): readonly string[] {
  if (text === "") return [];
  try {
    return [...thingsIn(parseXml(text), resolve).values()].flat();
  } catch (error) {
    if (error instanceof XmlError) return [];
    throw error;
  }
}

export function findRival(cib: Element, look?: RivalLook): Rival | undefined {
  return atOnce(searchRival(cib, look));
}

function* searchRival(cib: Element, look: RivalLook = thisMachine): Steps<Rival | undefined> {
  const pacemaker = yield* look.processOf("pacemakerd");
  if (pacemaker !== undefined)
    return {
      who: `Pacemaker (process ${pacemaker})`,
      shared: sharedWith(cib, thingsOfPacemaker(look.read(PACEMAKER_CIB), look), look),
    };
  // With Pacemaker above it, or none, Heartbeat runs no services itself.
  const haresources = look.read(HARESOURCES);
  if (!/^\s*[^#\s]/m.test(haresources)) return undefined;
  const heartbeat = yield* look.processOf("heartbeat");
  if (heartbeat === undefined) return undefined;
  const shared = sharedWith(cib, thingsInHaresources(haresources, look.resolve), look);
  return { who: `Heartbeat (process ${heartbeat})`, shared };
}

function rivalText({ who, shared }: Rival): string {
  if (shared.length === 0)
    return `${who} runs services on this machine, too. Give no service to both: each would start it while the other runs it.`;
  const what = shared.length === 1 ? `the resource ${shared[0]}` : `the resources ${shared.join(", ")}`;
  return `${who} runs on this machine and has ${what}, too. Both would start them, and data would be lost. Stop it on all nodes, or take them out of one of the two configurations.`;
}

/**
 * The check at startup. Returns a warning, if any.
 * @throws SystoleError `other-cluster` when both would run the same resources.
 */
export function refuseRival(cib: Element, look?: RivalLook): string | undefined {
  const rival = findRival(cib, look);
  if (rival === undefined) return undefined;
  const text = rivalText(rival);
  if (rival.shared.length === 0) return text;
  throw new SystoleError("other-cluster", `The node does not start: ${text}`);
}

/**
 * Checks now and then periodically, because the other manager may start later during boot. Reports each finding once. Returns a function that stops the
 * checks.
 * @throws SystoleError `other-cluster` when both would run the same resources.
 */
export function watchRivals(
  cib: () => Element,
  tell: (level: "warn" | "error", text: string) => void,
  look?: RivalLook,
): () => void {
  let told = refuseRival(cib(), look);
  if (told !== undefined) tell("warn", told);
  function* again(): Steps<void> {
    const rival = yield* searchRival(cib(), look);
    const text = rival && rivalText(rival);
    if (rival !== undefined && text !== undefined && text !== told)
      tell(rival.shared.length === 0 ? "warn" : "error", text);
    told = text;
  }
  const timer = setInterval(() => void inTurns(again()), LOOK_AGAIN_MS).unref();
  return () => clearInterval(timer);
}

/** The check for a configuration that is about to be applied. */
export function rivalProblems(cib: Element, look?: RivalLook): readonly Problem[] {
  const rival = findRival(cib, look);
  if (rival === undefined) return [];
  const severity = rival.shared.length === 0 ? ("warning" as const) : ("error" as const);
  return [{ severity, code: "other-cluster", element: "cib", path: "/cib", text: rivalText(rival) }];
}
