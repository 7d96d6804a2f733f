// What the operator does to machines and their disks.

import assert from "node:assert/strict";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { KernelInitial } from "../../../runtime/kernel/kernel.ts";
import { replacementOf } from "../../../runtime/model/records/roster.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";
import type { Computer } from "../computer.ts";
import { changesIn } from "./ledger.ts";
import { names, PATIENCE_MS, type Site, Violation } from "./site.ts";

export function unplug(nodes: readonly Computer[]): void {
  for (const node of nodes) {
    node.isUnplugged = true;
    node.switchPower("off", "and stays off");
  }
}

export function start(nodes: readonly Computer[]): void {
  for (const node of nodes) {
    node.isUnplugged = false;
    node.switchPower("on", "by the operator");
    node.resume();
  }
}

/** `systole stop`, on all of them at once. */
export function stop(site: Site, nodes: readonly Computer[]): void {
  const processes = nodes.flatMap(({ life }) => life ?? []);
  for (const node of nodes) node.staysStopped = true;
  for (const process of processes) process.input({ type: "shutdown" });

  if (!site.wait(PATIENCE_MS, () => processes.every(({ ended }) => ended)))
    throw new Violation("stop-hangs", `${names(nodes.filter(({ life }) => life !== undefined))} does not stop`);
}

/** One after the other. A node that is not running only gets the change. */
export function restartWith(site: Site, nodes: readonly Computer[], change: (node: Computer) => void): void {
  for (const node of nodes) {
    const wasRunning = node.life !== undefined;
    if (wasRunning) stop(site, [node]);
    change(node);
    if (!wasRunning) continue;

    start([node]);
    site.settle();
  }
}

export function upgrade(site: Site, nodes: readonly Computer[]): void {
  const outdated = nodes.filter((node) => node.settings.isLastRelease);
  restartWith(site, outdated, ({ settings }) => {
    settings.isLastRelease = false;
  });
}

export function heal(site: Site): void {
  for (const cut of site.cuts.splice(0)) cut.heal();
}

/** The manual's condition for starting a machine that has missed a recovery: it reaches a node that has not. */
export function mayStart(site: Site, node: Computer): boolean {
  const isCurrent = (other: Computer) => !site.superseded.has(other);
  const isReached = (other: Computer) => site.network.reaches(node.id, other.id);
  if (isCurrent(node)) return true;

  // A node with an empty store knows of no era. It will do only if no store does.
  const current = site.installed.filter(isCurrent);
  const holders = current.filter((other) => changesOn(other).length > 0);
  return (holders.length > 0 ? holders : current).some((other) => other.life !== undefined && isReached(other));
}

export function storeOf({ disk }: Computer): KernelInitial {
  const opened: KernelInitial[] = [];
  disk.open(emptyCib(), (initial) => opened.push(initial));
  return opened[0] ?? assert.fail("the disk does not open at once");
}

export function changesOn(node: Computer): string[] {
  return changesIn(storeOf(node).cib);
}

/** The machine loses its power and its state directory. */
export function eraseStore(site: Site, node: Computer): void {
  unplug([node]);
  node.disk = node.blankDisk();
  site.superseded.delete(node);
  site.ledger.storeReplaced(node.id, site.installed.flatMap(changesOn));
}

export function uninstall(site: Site, node: Computer): void {
  eraseStore(site, node);
  node.retire();
}

/** `systole cluster join`, once the cluster has listed the node: it gets the inviting node's files, and starts. */
export function install(site: Site, node: Computer, inviter: Computer): void {
  const roster = site.roster ?? assert.fail("there is no roster");
  uninstall(site, node);

  node.isRetired = false;
  node.settings.install(roster.nodes, inviter.settings.key);
  node.settings.rules = inviter.settings.rules;
  node.settings.addresses.generation = replacementOf(roster, node.id)?.generation ?? 0;
  node.settings.isLastRelease = inviter.settings.isLastRelease;
  start([node]);
}

/** `systole restore --overwrite` of the last backup, on a node that is not running. */
export function restoreStore(site: Site, node: Computer): void {
  const backup = site.backup ?? assert.fail("there is no backup");
  const present = storeOf(node);
  const restore = site.releaseOf(node)?.restoredSnapshot ?? restoredSnapshot;
  const snapshot = restore(backup, present.position.index === 0 ? undefined : present, node.settings.file);

  let isWritten = false;
  node.disk = node.blankDisk();
  node.disk.persist([{ record: "whole", snapshot }], () => {
    isWritten = true;
  });
  assert.ok(site.wait(PATIENCE_MS, () => isWritten));

  const facts = { changes: changesIn(backup.cib), voters: node.settings.file?.map(({ id }) => id) ?? [] };
  site.ledger.storeReplaced(node.id, site.installed.flatMap(changesOn), facts);
}

/** All machines fail, and these get new disks and the backup. */
export function rebuild(site: Site, nodes: readonly Computer[]): void {
  unplug(site.installed);
  for (const node of nodes) eraseStore(site, node);
  for (const node of nodes) restoreStore(site, node);
  start(nodes);
}
