// Changes of the list of nodes, by command and by editing the files, and of the cluster key.

import { given } from "../../../runtime/kernel/objects.ts";
import { entryOf, isSameLinks, mergeLists, transportAddress } from "../../../runtime/model/node-list.ts";
import { isUnderWay, keyStateOf, linksIn, replacementOf } from "../../../runtime/model/records/roster.ts";
import { committedVoters } from "../../../runtime/services/controller/voters.ts";
import type { RosterCommand } from "../../../runtime/services/roster/contract.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { Computer } from "../computer.ts";
import { entryFor } from "../settings.ts";
import { isTwoNode } from "../setups.ts";
import type { World } from "../world.ts";
import { isPrimary, newestCib, request, type Script, startNodes, stopNode, until } from "./script.ts";

export function* command(world: World, random: Random, asked: RosterCommand, via?: Computer): Script {
  if (!(yield* until(world, () => world.members.some(isPrimary)))) return false;

  const node = via ?? random.pick(world.members.filter(isPrimary));
  return yield* request(world, node, (id) => ({ id, request: "roster", who: "operator", command: asked }));
}

/** A machine outside the cluster whose vote no longer counts, with Systole uninstalled as the manual requires. */
function wipedComputer(world: World): Computer | undefined {
  const cib = newestCib(world.members);
  const voters = cib && committedVoters(cib);
  const node = world.nodes.find((one) => !world.members.includes(one) && voters?.has(one.id) === false);
  if (node === undefined || world.members.length > world.dials.nodes) return undefined;
  node.wipe();
  node.settings.addresses.generation = 0;
  world.observe({ seen: "listed", node, isListed: true });
  return node;
}

/** A member that the cluster can do without: enough stay for a majority, and for the use of the fence device. */
function spareMember({ members, dials }: World, random: Random): Computer | undefined {
  const least = Math.max(Math.min(3, dials.nodes), dials.nodes - 1, dials.devices.bannedNodes + 2);
  return members.length > least ? random.pick(members) : undefined;
}

/** Gives the members that have no files those of the cluster, and starts them. */
export function installNewMembers(world: World): void {
  const { roster, members } = world;
  const { key, rules, file = [] } = members.find(isPrimary)?.settings ?? {};
  if (roster === undefined || key === undefined || rules === undefined) return;

  // The operator who has changed votes in the other files, or taken a node out, does so in the new ones too.
  const staying = members.filter(({ isRetired }) => !isRetired);
  const list = roster.nodes
    .filter(({ id }) => staying.some((node) => node.id === id))
    .map((node) => ({ ...node, ...given({ votes: file.find(({ id }) => id === node.id)?.votes }) }));
  for (const node of staying) {
    const generation = replacementOf(roster, node.id)?.generation ?? 0;
    if (node.settings.addresses.generation < generation) node.wipe();
    if (node.settings.file !== undefined) continue;
    node.settings.addresses.generation = generation;
    node.settings.install(list, key);
    node.settings.rules = rules;
    node.switchPower("on", "by an operator, as a new node");
    node.resume();
  }
}

/**
 * Computers that an operator has set up by hand. The cluster knows nothing of them until the files of its members
 * agree.
 */
const addedByFiles = new WeakSet<Computer>();

/**
 * The key may have changed between the copy and that agreement. The node then reports a key mismatch, and gets the
 * current key.
 */
export function copyKeyAgain(world: World): void {
  const { key, otherKey } = world.members.find(isPrimary)?.settings ?? {};
  if (key === undefined || otherKey !== undefined) return;
  for (const node of world.members)
    if (addedByFiles.has(node) && world.roster?.unstarted.includes(node.id)) node.settings.key = key;
}

/**
 * A node that was not known to be down when it was removed from the files stays in the cluster until an operator
 * confirms that it is off.
 */
export function confirmRetired(world: World): void {
  const via = world.members.find(isPrimary);
  for (const node of world.members) {
    if (via === undefined || !node.isRetired || world.members.some(({ settings }) => settings.isEdited)) continue;
    node.switchPower("off", "by an operator, for good");
    world.operators.request(via, (id) => ({ id, request: "fence-confirm", node: node.name, who: "operator" }));
  }
}

export function* addMember(world: World, random: Random): Script {
  const node = wipedComputer(world);
  if (node === undefined) return false;
  const { name, links } = entryFor(node);
  yield* command(world, random, { command: "add", node: { name, links } });
  yield random.exponential(2_000);
  installNewMembers(world);
  return world.members.includes(node) && (yield* until(world, () => isPrimary(node)));
}

/** `member add` of a node that is already listed, preferably a missing one. It must change nothing. */
export function addMemberAgain(world: World, random: Random): Script {
  const missed = world.members.filter((node) => !isPrimary(node));
  const { name, links } = entryFor(random.pick(missed.length > 0 ? missed : world.members));
  return command(world, random, { command: "add", node: { name, links } });
}

/**
 * Often while another node is away, and sometimes the removed one starts again with its old files. A cluster that is
 * too small grows first.
 */
export function* removeMember(world: World, random: Random): Script {
  if (spareMember(world, random) === undefined) yield* addMember(world, random);
  const node = spareMember(world, random);
  if (node === undefined) return false;
  const remove = () => command(world, random, { command: "remove", node: node.name });
  const others = world.members.filter((other) => other !== node);
  const away = others.length >= 3 && random.chance(0.5) ? [random.pick(others)] : [];
  for (const other of away) yield* stopNode(world, other);
  // A running node that the others need for their quorum gives up its vote first; any other is refused.
  if (yield* remove()) {
    yield* until(world, () => {
      const cib = newestCib(world.members);
      return cib !== undefined && committedVoters(cib)?.has(node.id) === false;
    });
  }
  const isDone = (yield* stopNode(world, node)) && (yield* remove());
  const isRemoved = isDone && (yield* until(world, () => !world.members.includes(node)));
  if (isRemoved) world.observe({ seen: "listed", node, isListed: false });
  yield random.exponential(5_000);
  yield* startNodes(world, random, isRemoved && random.chance(0.7) ? away : [...away, node]);
  return isRemoved;
}

/**
 * A running node gets a second address, a stopped one boots with a new one, or the address is mistyped and then
 * withdrawn.
 */
export function* changeAddress(world: World, random: Random): Script {
  const node = random.pick(world.members);
  const { id, name, settings } = node;
  const linksNow = () => entryOf(world.roster?.nodes ?? [], id)?.links ?? [];
  const before = linksNow();
  if (settings.file === undefined || before.length === 0 || linksIn(world.roster?.pendingLinks, id)) return false;
  const links = [{ address: `198.51.${random.uint32() % 256}.${id}`, port: 7400 }];
  const change = (to: typeof links) => command(world, random, { command: "address", nodes: [{ name, links: to }] });
  const addresses = links.map(transportAddress);

  const variant = random.pick(["running", "running", "stopped", "mistyped"]);
  if (variant === "running") settings.addresses.onMachine = [...settings.addresses.onMachine, ...addresses];
  if (variant === "stopped") yield* stopNode(world, node);
  const isAccepted = yield* change(links);
  if (variant === "stopped" && isAccepted && node.life === undefined) settings.addresses.onMachine = addresses;
  node.resume();
  if (variant === "mistyped") {
    yield random.exponential(5_000);
    yield* change(before);
    return false;
  }

  const isDone = () => isSameLinks(linksNow(), links) && linksIn(world.roster?.formerLinks, id) === undefined;
  if (!(yield* until(world, isDone))) return false;
  settings.addresses.onMachine = addresses;
  return true;
}

/** A machine dies. Sometimes it is repaired, and starts with its old files, before the new one is set up. */
export function* replaceMember(world: World, random: Random): Script {
  const node = random.pick(world.members);
  const { file } = node.settings;
  if (file === undefined || !world.members.every(isPrimary)) return false;
  node.settings.file = undefined;
  node.switchPower("off", "for good");

  let isReplaced = false;
  for (let tries = 0; tries < 10 && !isReplaced; tries += 1) {
    yield 3_000;
    isReplaced = yield* command(world, random, { command: "replace", node: node.name });
  }

  node.settings.file = file;
  if (!isReplaced || random.chance(0.5)) {
    node.switchPower("on", "after its repair");
    node.resume();
    for (let second = 0; second < 10; second += 1) {
      yield 1_000;
      if (isReplaced && isPrimary(node)) world.violation("twin", `the old ${node.name} has joined`);
    }
  }
  yield* until(world, () => world.members.some(isPrimary));
  installNewMembers(world);
  return isReplaced && (yield* until(world, () => isPrimary(node)));
}

/** The only way with a cluster engine: the files of all nodes are edited, and the nodes restart one after the other. */
export function* editMembers(world: World, random: Random): Script {
  if (isTwoNode(world.dials.setup) || world.roster === undefined) return false;
  if (world.members.some(({ settings }) => settings.file === undefined || settings.isEdited)) return false;
  // With waitForAll, a restart of all nodes before its vote is gone would wait for it, as that option promises.
  const gone = random.chance(0.5) && world.dials.arbiter?.waitForAll !== true ? spareMember(world, random) : undefined;
  if (gone !== undefined) yield* stopNode(world, gone);
  const staying = world.members.filter((node) => node !== gone);
  // Nothing but the operator checks that the cluster can do without it.
  if (gone !== undefined && (gone.life !== undefined || gone.active().length > 0 || !staying.every(isPrimary))) {
    gone.resume();
    return false;
  }
  const { key, otherKey, file } = staying[0]?.settings ?? {};
  const added =
    gone === undefined && otherKey === undefined && staying.every(isPrimary) ? wipedComputer(world) : undefined;
  if (key === undefined || file === undefined || (gone ?? added) === undefined) return false;
  const list = mergeLists(file, added === undefined ? [] : [entryFor(added)]).filter(({ id }) => id !== gone?.id);
  world.note("op", `the files list ${list.map(({ name }) => name).join(" ")}`);
  for (const node of staying) node.settings.file = list;
  gone?.retire();
  added?.settings.install(list, key);
  if (added !== undefined) addedByFiles.add(added);
  for (const node of random.shuffled(staying)) {
    yield* stopNode(world, node);
    node.resume();
    yield* until(world, () => isPrimary(node));
  }
  added?.switchPower("on", "by an operator, as a new node");
  added?.resume();
  return yield* until(world, () => world.members.length === list.length);
}

/** The node that is asked hands the key to the others, unless it ends first or the command is interrupted. */
export function* changeKey(world: World, random: Random, interruptionRate = 0.05): Script {
  const asked = world.members.filter(isPrimary);
  if (asked.length === 0) return false;
  const via = random.pick(asked);
  const { life } = via;
  const fingerprint = random.uint32().toString(16).padStart(12, "f");
  if (!(yield* command(world, random, { command: "change-key", fingerprint, generated: true }, via))) return false;
  for (const node of random.shuffled(world.members)) {
    if (via.life !== life || random.chance(interruptionRate)) return false;
    if (life?.view?.members.some(({ id }) => id === node.id)) node.settings.learn(fingerprint);
    yield random.exponential(100);
  }
  yield* until(world, () => {
    const cib = newestCib(world.members);
    return cib !== undefined && !isUnderWay(keyStateOf(cib).change);
  });
  return via.settings.key === fingerprint;
}
