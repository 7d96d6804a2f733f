// The operator's commands. The nodes decide about each; a function returns their refusal, or undefined if it was done.

import assert from "node:assert/strict";
import { entryOf, isSameLinks, transportAddress } from "../../../runtime/model/node-list.ts";
import { unfencedEdits } from "../../../runtime/model/unfenced.ts";
import type { CoordinatorRequest, RequestOutcome } from "../../../runtime/services/messages.ts";
import type { RosterCommand } from "../../../runtime/services/roster/contract.ts";
import type { Computer } from "../computer.ts";
import { FILE_WRITE_MS, writeArbiterToFiles } from "../operations/modes.ts";
import { isPrimary } from "../operations/script.ts";
import { entryFor } from "../settings.ts";
import { changesIn } from "./ledger.ts";
import { changesOn, install, stop, uninstall, unplug } from "./machines.ts";
import type { Mode } from "./sequence.ts";
import { PATIENCE_MS, type Site } from "./site.ts";

export type Refusal = string | undefined;

const NO_NODE = "No node runs.";
const NO_RESPONSE = "The node does not respond.";

function request(
  site: Site,
  via: Computer | undefined,
  what: string,
  make: (id: string) => CoordinatorRequest,
): Refusal {
  const process = via?.life;
  if (via === undefined || process === undefined) return NO_NODE;

  const outcomes: RequestOutcome[] = [];
  site.operators.request(via, make, (outcome) => outcomes.push(outcome));
  site.wait(PATIENCE_MS, () => outcomes.length > 0 || process.ended);

  const [outcome] = outcomes;
  const refusal = outcome?.outcome === "done" ? undefined : (outcome?.reason ?? NO_RESPONSE);
  site.log(`${via.name}: ${what}: ${refusal ?? "done"}`);
  if (refusal === undefined) site.settle();
  return refusal;
}

export function changeRoster(site: Site, command: RosterCommand, via: Computer | undefined): Refusal {
  return request(site, via, JSON.stringify(command), (id) => ({ id, request: "roster", who: "operator", command }));
}

/** The operator pulls the plug first, so the confirmation is true. */
export function confirmOff(site: Site, via: Computer | undefined, node: Computer): Refusal {
  const { name } = node;
  unplug([node]);
  return request(site, via, `fence confirm ${name}`, (id) => ({
    id,
    request: "fence-confirm",
    node: name,
    who: "operator",
  }));
}

/** `systole cib recover --accept-loss`. In a view with quorum, it excuses no loss. */
export function acceptLoss(site: Site, node: Computer): void {
  site.log(`${node.name}: cib recover --accept-loss`);
  if (!site.sideOf(node).every(isPrimary)) {
    const stores = new Map(site.sideOf(node).map((member) => [member.id, changesOn(member)]));
    site.ledger.lossAccepted(node.id, stores, node.life?.standing?.rivalry !== undefined);
    site.supersedeAbsent();
  }

  node.life?.input({ type: "start-override" });
  site.settle();
}

/** The manual's recovery: every machine that this node does not see is switched off and confirmed. */
export function recover(site: Site, node: Computer): Refusal {
  if (!isPrimary(node)) {
    const isAbsent = (other: Computer) => !site.sideOf(node).includes(other);
    unplug(site.installed.filter(isAbsent));
    for (const other of site.nodes.filter(isAbsent)) if (node.settings.knows(other.id)) confirmOff(site, node, other);
  }

  acceptLoss(site, node);
  return isPrimary(node) ? undefined : (node.life?.standing?.reason ?? NO_NODE);
}

export function backUp(site: Site): Refusal {
  const snapshot = site.nodes.find(isPrimary)?.life?.brain.stored;
  if (snapshot === undefined) return "No node has quorum.";

  // A cluster that has lost all disks is empty. The operator goes back to an earlier backup.
  if (changesIn(snapshot.cib).length > 0) site.backup = snapshot;
  return undefined;
}

/** `unreached`: a member whose firewall is not opened for the new machine. */
export function add(site: Site, unreached?: Computer): Refusal {
  const via = site.console;
  if (via === undefined) return NO_NODE;

  const node = site.nodes.find(({ boots }) => boots === 0) ?? assert.fail("there is no spare machine");
  const refusal = changeRoster(site, { command: "add", node: entryFor(node) }, via);
  if (refusal !== undefined) return refusal;

  if (unreached) site.cuts.push({ nodes: [node], heal: site.network.partition([[node.id], [unreached.id]]) });
  install(site, node, via);
  return undefined;
}

/** Gives a command about a node on another one, and stops or confirms that node if the refusal says so. */
function commandWithout(site: Site, node: Computer, command: RosterCommand): Refusal {
  const via = () => {
    const others = site.running.filter((other) => other !== node);
    return others.find(isPrimary) ?? others[0];
  };
  let refusal = changeRoster(site, command, via());

  // The command is done for a running node if that has only lost its vote.
  if (node.life !== undefined && (refusal?.includes('"systole stop"') ?? site.members.includes(node))) {
    stop(site, [node]);
    site.settle();
    refusal = changeRoster(site, command, via());
  }

  if (!refusal?.includes(`systole fence confirm ${node.name}`)) return refusal;
  return confirmOff(site, via(), node) ?? changeRoster(site, command, via());
}

export function remove(site: Site, node: Computer): Refusal {
  const refusal = commandWithout(site, node, { command: "remove", node: node.name });
  if (refusal === undefined) uninstall(site, node);
  return refusal;
}

export function replace(site: Site, node: Computer): Refusal {
  const refusal = commandWithout(site, node, { command: "replace", node: node.name });
  if (refusal !== undefined) return refusal;

  unplug([node]);
  const via = site.console;
  if (via === undefined) return NO_NODE;
  install(site, node, via);
  return undefined;
}

/** A running machine has both addresses until the change is done. Any other has only the new one. */
export function readdress(site: Site, node: Computer): Refusal {
  const { addresses } = node.settings;
  const links = [{ address: `198.51.${site.acknowledged}.${node.id}`, port: 7400 }];
  const before = addresses.onMachine;
  const after = links.map(transportAddress);

  addresses.onMachine = [...before, ...after];
  const refusal = changeRoster(site, { command: "address", nodes: [{ name: node.name, links }] }, site.console);
  if (refusal !== undefined) {
    addresses.onMachine = before;
    return refusal;
  }

  const isDone = () => isSameLinks(entryOf(node.settings.file ?? [], node.id)?.links ?? [], links);
  if (node.life === undefined || site.wait(5_000, isDone)) addresses.onMachine = after;
  return undefined;
}

/** `systole cluster unfenced on`. */
export function enterUnfencedMode(site: Site, via: Computer): Refusal {
  const planned = unfencedEdits(via.life?.cib ?? site.cib, true);
  if ("refused" in planned) return planned.refused;

  const outcome = site.change(via, () => planned.edits);
  return outcome?.outcome === "done" ? undefined : (outcome?.reason ?? NO_RESPONSE);
}

/** `systole cluster quorum MODE`. */
export function setMode(site: Site, mode: Mode): Refusal {
  const before = site.modes;
  site.modes = [...before, mode];

  const refusal = requestMode(site, mode);
  site.modes = refusal === undefined ? [mode] : before;
  return refusal;
}

function requestMode(site: Site, mode: Mode): Refusal {
  const via = site.console;
  if (via === undefined) return NO_NODE;

  if (mode === "arbiter") {
    const obstacle = writeArbiterToFiles(site, via);
    if (obstacle !== undefined) return obstacle;
    site.wait(FILE_WRITE_MS);
  }
  return changeRoster(site, { command: "mode", mode }, via);
}
