// The end of a sequence: the network heals, and absent machines return or are gone for good. The operator follows the
// advice of the status until the cluster runs, and then exchanges the lost machines.

import { entryOf, transportAddress } from "../../../runtime/model/node-list.ts";
import type { Computer } from "../computer.ts";
import { isPrimary } from "../operations/script.ts";
import { adviceOf, statusText } from "./advice.ts";
import { add, remove, replace } from "./commands.ts";
import { changesIn } from "./ledger.ts";
import { changesOn, heal, rebuild, restartWith, start, uninstall, unplug, upgrade } from "./machines.ts";
import { names, PATIENCE_MS, type Site, Violation } from "./site.ts";

export type Ending = "return" | "gone";

/** A restart may undo a confirmation, so the operator follows each advice this often. */
const MAX_TRIES = 2;

function absentMachines(site: Site): Computer[] {
  return site.installed.filter(
    (node) => node.life === undefined || site.cuts.some(({ nodes }) => nodes.includes(node)),
  );
}

/** Whether the ending "gone" differs from the other one, and leaves a machine. */
export function canLoseMachines(site: Site): boolean {
  const { length } = absentMachines(site);
  return length > 0 && length < site.installed.length;
}

export function repair(site: Site, ending: Ending): void {
  const gone = ending === "gone" ? absentMachines(site) : [];
  const available = site.installed.filter((node) => !gone.includes(node));
  const isDisturbed = !site.isWhole || site.cuts.length > 0 || available.length > site.running.length;
  site.log(`ENDING ${ending} ${names(gone)}`);

  unplug(gone);
  // The last copies of what the other era has acknowledged are gone with its machines.
  if (site.mayRunTwoEras) for (const { id } of gone) site.ledger.storeReplaced(id, available.flatMap(changesOn));
  heal(site);
  const current = available.filter((node) => !site.superseded.has(node));
  const holders = changesIn(site.cib).length === 0 ? current : available;
  if (holders.every((node) => changesOn(node).length === 0)) restoreLastCopy(site, available, gone);
  else if (isDisturbed) startAll(site, available);
  upgrade(site, available);
  for (const node of available) correctAddress(site, node);

  followAdvice(site);
  expectAdmitted(site, available);
  exchangeLost(site);
  expectAdmitted(site, site.members);
}

/** The cluster must not become whole by sending a member away. */
function expectAdmitted(site: Site, nodes: readonly Computer[]): void {
  const dismissed = nodes.filter((node) => site.members.includes(node) && node.life === undefined);
  if (dismissed.length > 0) throw new Violation("dead-end", `${names(dismissed)} exits, although it is a member`);
}

/** No disk has the configuration, or a recovery has given it up. No status can know that there was one. */
function restoreLastCopy(site: Site, available: readonly Computer[], gone: readonly Computer[]): void {
  site.log("only the backup is left");
  for (const node of gone) uninstall(site, node);
  unplug(available);
  upgrade(site, available);
  rebuild(site, available);
  site.settle();
}

/** Machines that have missed a recovery start last, as the manual demands. */
function startAll(site: Site, nodes: readonly Computer[]): void {
  const late = nodes.filter((node) => site.superseded.has(node));
  start(nodes.filter((node) => !late.includes(node)));
  site.settle();

  for (const node of late) {
    start([node]);
    site.settle();
  }
}

/** A node that cannot find its new address has no status. Its log advises `systole member address --file`. */
function correctAddress(site: Site, node: Computer): void {
  const { settings } = node;
  const { onMachine } = settings.addresses;
  const entry = () => entryOf(settings.file ?? [], node.id);
  const isBound = () => entry()?.links.every((link) => onMachine.includes(transportAddress(link))) ?? true;
  if (site.wait(PATIENCE_MS, isBound)) return;

  const [address = "", port] = onMachine[0]?.split(":") ?? [];
  const links = [{ address, port: Number(port) }];
  site.log(`member address ${node.name} ${address} --file`);
  restartWith(site, site.running, (other) => {
    other.settings.file &&= other.settings.file.map((listed) =>
      listed.id === node.id ? { ...listed, links } : listed,
    );
  });
}

/** A restore or a recovery can lose the addition of a node. Its machine is wiped, and taken out of the files. */
function uninstallStrangers(site: Site): void {
  const strangers = site.installed.filter((node) => !site.members.includes(node));
  if (strangers.length === 0 || !site.members.some(isPrimary)) return;

  site.log(`${names(strangers)} are no members, and are wiped`);
  for (const node of strangers) uninstall(site, node);
  site.settle();

  const isStranger = ({ id }: { readonly id: number }) => strangers.includes(site.node(id));
  const listing = site.installed.filter(({ settings }) => settings.file?.some(isStranger));
  for (const { settings } of listing) settings.file &&= settings.file.filter((entry) => !isStranger(entry));
  restartWith(site, listing, () => undefined);
}

function followAdvice(site: Site): void {
  const tries = new Map<string, number>();
  const triesOf = ({ name }: { readonly name: string }) => tries.get(name) ?? 0;
  let hasWaited = false;

  for (
    uninstallStrangers(site);
    !site.isWhole || site.switchedOff.length > 0 || !site.write();
    uninstallStrangers(site)
  ) {
    const [advice] = adviceOf(site).sort((a, b) => triesOf(a) - triesOf(b));
    if (advice !== undefined && triesOf(advice) < MAX_TRIES) {
      tries.set(advice.name, triesOf(advice) + 1);
      advice.follow();
    } else if (hasWaited) throw new Violation("dead-end", describeWait(site));
    else {
      hasWaited = true;
      site.wait(PATIENCE_MS);
    }
  }
}

export function describeWait(site: Site): string {
  const node = site.running.find((candidate) => !isPrimary(candidate)) ?? site.console;
  if (node === undefined) return "no node runs";

  const apart = site.sideOf(node).length < site.running.length ? "the running nodes do not meet; " : "";
  return `${apart}${node.name} says: ${statusText(site, node) || "no problem"}`;
}

/** Removes each lost member and adds a new one, or replaces it where the removal is refused. */
function exchangeLost(site: Site): void {
  // A removal that was interrupted has only taken the vote.
  const isLeaving = ({ id }: Computer) => entryOf(site.roster?.nodes ?? [], id)?.votes === 0;
  const lost = site.members.filter((node) => node.life === undefined || isLeaving(node));
  const kept = lost.filter((node) => remove(site, node) !== undefined);

  for (const node of [...kept, ...lost.filter((removed) => !kept.includes(removed))]) {
    const refusal = kept.includes(node) ? replace(site, node) : add(site);
    if (refusal !== undefined) throw new Violation("dead-end", `${node.name} cannot be exchanged: ${refusal}`);
    site.settle();
    followAdvice(site);
  }
}
