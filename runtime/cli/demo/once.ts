// The unattended demo (`npm start -- --once`): starts the cluster, fails a node, and measures the failover.
//
// failoverMs is measured from outside: from the signal to the first response of a process that started after it. The
// other three figures come from the events of the surviving nodes.

import { unlessAborted } from "../../os/deadline.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import { DemoCluster, type DemoNode, type DemoOptions } from "./cluster.ts";
import { IDLE_TIMEOUT_TEXT } from "./idle-timeout.ts";
import { configure, nodeNamed, placeWeb, settledCoordinator, settledWeb } from "./operator.ts";
import { WebProbe } from "./probe.ts";
import { ClusterWatch } from "./watch.ts";

/** The fault: SIGKILL, SIGSTOP, or SIGKILL of a node that is also the coordinator. */
export type Kill = "kill" | "stop" | "coordinator";

/** The last output line of `--once`. A duration is absent if the run failed before that phase. */
export interface OnceResult {
  readonly ok: boolean;
  readonly failoverMs?: number;
  readonly detectMs?: number;
  readonly fenceMs?: number;
  readonly startMs?: number;
  readonly kill: Kill;
  readonly error?: string;
}

interface Demo {
  readonly cluster: DemoCluster;
  readonly watch: ClusterWatch;
  /** Prints progress with the elapsed time. */
  readonly note: (text: string) => void;
}

/** Reports an expected failure in the result instead of rejecting. */
export async function runOnce(kill: Kill, options: DemoOptions, write: (line: string) => void): Promise<OnceResult> {
  const startedMs = performance.now();
  const note = (text: string) => write(`${((performance.now() - startedMs) / 1000).toFixed(3).padStart(8)} s  ${text}`);
  const cluster = await DemoCluster.create(options);
  const watch = new ClusterWatch(cluster.nodes);

  const interrupted = new AbortController();
  const interruption = "The demonstration was interrupted; everything it started is stopped.";
  const onSignal = (): void => interrupted.abort(new SystoleError("stopping", interruption));
  process.once("SIGINT", onSignal);
  process.once("SIGTERM", onSignal);

  try {
    return {
      ok: true,
      ...(await unlessAborted(runScenario(kill, { cluster, watch, note }), interrupted.signal)),
      kill,
    };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    for (const node of cluster.nodes) write(`--- last lines of ${node.name}'s log\n${cluster.lastLog(node)}`);
    return { ok: false, kill, error: error.message };
  } finally {
    process.off("SIGINT", onSignal);
    process.off("SIGTERM", onSignal);
    watch.close();
    await cluster.dispose();
  }
}

type Figures = Required<Pick<OnceResult, "failoverMs" | "detectMs" | "fenceMs" | "startMs">>;

async function runScenario(kill: Kill, demo: Demo): Promise<Figures> {
  await bringUp(demo);
  const victim = await chooseVictim(kill, demo);
  const figures = await failOver(kill, victim, demo);
  await bringBack(victim, demo);
  await stopCleanly(demo);
  return figures;
}

/** Returns the result of a wait. If the wait has timed out, throws an error with the text `failure`. */
async function orTimeout<T>(waiting: Promise<T | undefined>, failure: string): Promise<T> {
  const value = await waiting;
  if (value === undefined) throw new SystoleError("no-answer", failure);
  return value;
}

/** Waits until every resource runs, with all nodes online. */
function settled({ cluster, watch }: Demo, failure = "The cluster did not settle.") {
  const waiting = watch.waitFor((reports) => settledWeb(reports, cluster.nodes.length), cluster.progress);
  return orTimeout(waiting, failure);
}

async function bringUp(demo: Demo): Promise<void> {
  const { cluster, watch, note } = demo;
  for (const node of cluster.nodes) cluster.start(node);
  note(`three nodes started: ${cluster.nodes.map((node) => node.name).join(", ")}`);
  const all = cluster.nodes.length;
  const coordinator = await orTimeout(
    watch.waitFor((reports) => settledCoordinator(reports, all), cluster.progress),
    `The nodes did not form one quorate view, ${IDLE_TIMEOUT_TEXT}.`,
  );
  note(`one view of all three, quorate; coordinator ${coordinator.node.name}`);
  const client = watch.client(coordinator.node.name);
  if (client === undefined) throw new SystoleError("connection-lost", `${coordinator.node.name} does not answer.`);
  await configure(cluster, client);
  note("configuration acknowledged by every node");
  const { web } = await settled(demo, `Not every resource ran, ${IDLE_TIMEOUT_TEXT}.`);
  note(`every resource runs; web on ${web} at http://${cluster.webAddress}:${cluster.webPort}/`);
}

/** The node that runs web; for `coordinator`, web is moved to the coordinator first. */
async function chooseVictim(kill: Kill, demo: Demo): Promise<DemoNode> {
  const { cluster, watch, note } = demo;
  const all = cluster.nodes.length;
  const before = await settled(demo);

  const coordinator = before.status.coordinator;
  if (kill !== "coordinator" || coordinator === undefined || before.web === coordinator)
    return nodeNamed(cluster, before.web);

  const client = watch.client(coordinator);
  if (client === undefined) throw new SystoleError("connection-lost", `${coordinator} does not answer.`);
  await placeWeb(client, coordinator);
  await orTimeout(
    watch.waitFor((reports) => (settledWeb(reports, all)?.web === coordinator ? true : undefined), cluster.progress),
    `web did not move to the coordinator ${coordinator}.`,
  );

  await placeWeb(client, undefined);
  note(`web moved to the coordinator ${coordinator}`);
  await settled(demo);

  return nodeNamed(cluster, coordinator);
}

async function failOver(kill: Kill, victim: DemoNode, { cluster, watch, note }: Demo): Promise<Figures> {
  const probe = new WebProbe(cluster.webAddress, cluster.webPort);
  try {
    await orTimeout(
      probe.waitFor((response) => response.node === victim.name, cluster.progress),
      `web does not answer from ${victim.name}.`,
    );

    const signal = kill === "stop" ? "SIGSTOP" : "SIGKILL";
    const killedEpochMs = Date.now();
    cluster.signal(victim, signal);
    note(`${signal} to ${victim.name}`);

    const response = await orTimeout(
      probe.waitFor(
        (answer) => answer.startedEpochMs >= killedEpochMs && answer.node !== victim.name,
        cluster.progress,
      ),
      `web did not answer from another node, ${IDLE_TIMEOUT_TEXT}.`,
    );
    const failoverMs = response.answeredEpochMs - killedEpochMs;
    note(`web answers from ${response.node} after ${failoverMs} ms`);

    const after = (event: ClusterEvent): boolean => event.epochMs >= killedEpochMs && event.durationMs !== undefined;
    const duration = async (what: string, wanted: (event: ClusterEvent) => boolean): Promise<number> => {
      const event = await orTimeout(
        watch.waitForEvent((candidate) => after(candidate) && wanted(candidate), cluster.progress),
        `No node reported ${what}.`,
      );
      note(event.text);
      return Math.round(event.durationMs ?? 0);
    };

    return {
      failoverMs,
      detectMs: await duration(
        "the failure",
        (candidate) => candidate.code === "departed" && candidate.node === victim.name,
      ),
      fenceMs: await duration("the fence", (candidate) => candidate.kind === "fence" && candidate.code === "fenced"),
      startMs: await duration(
        "the start",
        (candidate) =>
          candidate.kind === "operation" && candidate.resource === "web" && candidate.code === "start-done",
      ),
    };
  } finally {
    probe.close();
  }
}

async function bringBack(victim: DemoNode, demo: Demo): Promise<void> {
  const { cluster, note } = demo;
  if (!(await cluster.exited(victim, cluster.progress))) {
    throw new SystoleError("no-answer", `${victim.name} still runs although it was fenced.`);
  }
  cluster.start(victim);
  note(`${victim.name} started again`);
  const { web } = await settled(demo, `${victim.name} did not come back to a healthy cluster, ${IDLE_TIMEOUT_TEXT}.`);
  note(`${victim.name} is back, every resource runs; web stays on ${web}`);
}

async function stopCleanly({ cluster, watch, note }: Demo): Promise<void> {
  watch.close();
  for (const node of cluster.nodes) cluster.signal(node, "SIGTERM");
  for (const node of cluster.nodes) {
    if (!(await cluster.exited(node, cluster.progress))) {
      throw new SystoleError("no-answer", `${node.name} did not stop, ${IDLE_TIMEOUT_TEXT}.`);
    }
    const status = cluster.exitStatus(node);
    if (status !== 0)
      throw new SystoleError("no-answer", `${node.name} did not stop cleanly: exit status ${status ?? "none"}.`);
  }
  const left = await cluster.leftovers();
  if (left.length > 0)
    throw new SystoleError(
      "no-answer",
      `Processes were left behind: ${left.map((leftover) => leftover.pid).join(", ")}.`,
    );
  note("all nodes stopped cleanly, nothing left running");
}
