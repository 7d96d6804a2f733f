// The steps of a handover on one node. A handover moves the running services from one cluster manager to the other:
// from Pacemaker to Systole, or back. No node begins a step before all nodes have done the previous step.
//
// Each node announces its position (its last step) in a node attribute of both managers. The new manager starts,
// without services, before the old manager is touched. So one of the two always connects the nodes, and a firewall or a
// wrong key shows while the cluster is still intact. A step may be repeated, so an interruption needs no special case.
//
// The reasons for the order:
// - `noted`: every node must know whether the operator has entered maintenance, before the first node enters it.
// - `frozen`: each node takes its own snapshot, because a node that leaves loses its attributes.
// - `stopped`: the unit is disabled first, so that a reboot does not undo the step.
// - `armed`: for a return, Pacemaker restarts with sbd, once Systole has released the watchdog.
// - `carried`: after that restart and before the probes, so that agents find their attributes.
// - `released`: Corosync stops only when no Pacemaker is left that could react to the loss of quorum.
// - `loaded`: the configuration is itself the last barrier, so a node can exit without leaving another waiting.

import assert from "node:assert/strict";
import { hasReached, type Journal, type Snapshot, STEPS, type Step } from "./journal.ts";
import type { Host } from "./managers.ts";
import { sightingDifferences } from "./sightings.ts";

/**
 * How a handover has ended. `kept-in-maintenance`: the operator's own maintenance stays on. `held`: the handover's
 * maintenance stays on, because ending it would not be safe.
 */
export type Outcome =
  | { readonly state: "finished" | "kept-in-maintenance" }
  | { readonly state: "held"; readonly obstacles: readonly string[] };

interface StepSpec {
  readonly run: (host: Host, journal: Journal) => Promise<Partial<Journal> | undefined> | Promise<void>;
  readonly text?: (host: Host) => string;
}

const SPECS: Readonly<Record<Exclude<Step, "checked">, StepSpec>> = {
  started: {
    text: ({ source, target }) => `Starting ${target.name} beside ${source.name}.`,
    async run({ target }) {
      await target.install();
      await target.start();
    },
  },
  noted: { run: async ({ source }) => ({ wasInMaintenance: await source.isKeptInMaintenance() }) },
  frozen: {
    text: () => "Entering maintenance. Nothing fails over from now on.",
    run: async ({ source }) => ({ snapshot: await source.freeze() }),
  },
  stopped: {
    text: ({ source }) => `Stopping ${source.name}. The services keep running.`,
    async run({ source }, journal) {
      await source.confirmFrozen(snapshotOf(journal));
      await source.disable();
      await source.stop();
    },
  },
  armed: { run: ({ target }, journal) => target.arm(snapshotOf(journal)) },
  carried: {
    text: ({ target }) => `Carrying the state and the configuration over to ${target.name}.`,
    run({ target, bootId }, journal) {
      // After a reboot, the services that the attributes describe are gone, and this node no longer holds the tickets.
      const snapshot = snapshotOf(journal);
      return target.carry(snapshot.bootId === bootId() ? snapshot : { ...snapshot, attributes: [], tickets: [] });
    },
  },
  released: { run: ({ source }) => source.release() },
  loaded: {
    async run({ target, lost }, journal) {
      const snapshot = snapshotOf(journal);
      if (journal.node !== survivors(journal, lost)[0] || (await target.hasLoaded(snapshot))) return;
      await target.load(snapshot, journal.wasInMaintenance === true);
    },
  },
};

/** Does the steps that the journal lacks. Resolves when the new manager has the services, in maintenance. */
export async function handOver(host: Host, first: Journal): Promise<Journal> {
  let journal = first;
  if (hasReached(journal.done, "started")) await host.target.start();

  for (const step of STEPS) {
    if (step === "checked" || hasReached(journal.done, step)) continue;
    await host.waitFor(() => missingNodes(host, journal));

    const { run, text } = SPECS[step];
    if (text !== undefined) host.report(text(host));
    journal = { ...journal, ...(await run(host, journal)), done: step };
    host.save(journal);
  }

  await host.waitFor(() => missingNodes(host, journal));
  await host.target.withdraw();
  return journal;
}

/** Ends the handover's maintenance, unless there is an obstacle. Any one node can do that. */
export async function conclude(host: Host, journal: Journal): Promise<Outcome> {
  const { target } = host;
  const isHeld = async () => (await target.maintenance(journal)) === "handover";

  if (await isHeld()) {
    host.report(`Checking what ${target.name} would do without maintenance.`);
    const obstacles = [...(await target.obstacles()), ...(await oversights(host, journal))];
    // Another node may have concluded meanwhile.
    const isStillHeld = await isHeld();
    if (isStillHeld && obstacles.length > 0) return { state: "held", obstacles };
    if (isStillHeld) await target.leaveMaintenance();
  }

  host.save({ ...journal, isFinished: true });
  return { state: (await target.maintenance(journal)) === "none" ? "finished" : "kept-in-maintenance" };
}

/**
 * The services that the new manager sees differently from the old manager. Its plan does not show them: a manager plans
 * nothing for a service that it cannot probe, or may not start.
 */
async function oversights({ target, lost }: Host, journal: Journal): Promise<string[]> {
  const before = snapshotOf(journal).sightings?.filter(({ node }) => !lost.includes(node));
  return before === undefined ? [] : sightingDifferences(before, await target.sightings());
}

export function survivors({ nodes }: Journal, lost: readonly string[]): string[] {
  return nodes.filter((node) => !lost.includes(node));
}

function snapshotOf({ snapshot }: Journal): Snapshot {
  assert.ok(snapshot !== undefined, "the step frozen takes the snapshot");
  return snapshot;
}

/**
 * Announces this node's position, and returns the nodes that are behind it. The position is checked and announced again
 * on each call, because a manager that restarts forgets it.
 *
 * A position is `DIRECTION/AGREEMENT/STEP`. The agreement is a digest of what must be the same on all nodes, with the
 * names of the nodes that are confirmed to be off (`lost`). A node with another direction or agreement counts as
 * behind, so that nodes with different settings never hand over together.
 */
async function missingNodes({ source, target, lost }: Host, journal: Journal): Promise<string[]> {
  const { direction, done, node } = journal;
  const nodes = survivors(journal, lost);
  const agreement = [journal.agreement, ...lost].join();
  // A lone node may lack the quorum to announce anything.
  if (nodes.length === 1) return [];
  if (hasReached(done, "released") && (await target.hasLoaded(snapshotOf(journal)))) return [];

  const ownPosition = [direction, agreement, done].join("/");
  const announcements: ReadonlyMap<string, string>[] = [];
  for (const manager of hasReached(done, "stopped") ? [target] : [source, target]) {
    const announced = await manager.positions();
    if (announced.get(node) !== ownPosition) await manager.publish(ownPosition);
    announcements.push(announced);
  }

  return nodes.flatMap((name) => {
    const positions = announcements
      .flatMap((announced) => announced.get(name) ?? [])
      .map((position) => position.split("/"));
    const alike = positions.filter(([way]) => way === direction);
    const steps = alike.flatMap(([, digest, step]) => STEPS.filter((known) => digest === agreement && known === step));
    if (steps.some((step) => hasReached(step, done))) return [];

    const differs = name !== node && alike.length > 0 && steps.length === 0;
    return differs
      ? `${name} (it has other options, another corosync.conf, another key or other values of lrm:// secrets)`
      : name;
  });
}
