// Arguments and output of `systole member` and `systole key`.

import { existsSync } from "node:fs";
import { isIP } from "node:net";
import type { IfMissing } from "../../../client/existing/compare.ts";
import {
  addMember,
  changeAddresses,
  existingMember,
  listMembers,
  removeMember,
  replaceMember,
  rotateKey,
} from "../../../client/members.ts";
import { queryCib } from "../../../client/session.ts";
import { given } from "../../../kernel/objects.ts";
import { referencesToAddresses, referencesToNode } from "../../../model/node-references.ts";
import { bindingText, boundOnlyTo, releaseText } from "../../../model/records/data-bindings.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { counted } from "../../../model/values/wording.ts";
import type { AddressRequest } from "../../../node/config/addresses.ts";
import { createKeyFile, keyFingerprint, readKeyFile } from "../../../node/config/key.ts";
import { SystoleError } from "../../../os/errors.ts";
import { momentNow } from "../../../os/time-zone.ts";
import type { CliIo } from "../../io.ts";
import { printResult, printUnchanged, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export interface AddFlags extends SessionOptions, IfMissing {
  readonly address: readonly string[];
  readonly votes?: string;
}

export interface AddressFlags extends SessionOptions {
  readonly file?: string;
}

export interface ReplaceFlags extends SessionOptions {
  readonly for: string;
  readonly acceptLoss?: true;
}

/** Accepts `192.0.2.4`, `192.0.2.4:7405`, `2001:db8::4` and `[2001:db8::4]:7405`. */
export function readAddress(written: string): { readonly address: string; readonly port?: number } {
  const [, bracketed, plain = written, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(written) ?? [];
  const address = bracketed ?? plain;
  const number = port === undefined ? undefined : Number(port);
  if (isIP(address) === 0 || (number !== undefined && (number < 1 || number > 65_535))) {
    const text = `"${written}" is not an address, so nothing was changed. Write an IP address, such as 192.0.2.4, or one with a port, such as 192.0.2.4:7405.`;
    throw new SystoleError("usage", text);
  }
  return { address, ...given({ port: number }) };
}

export async function runList(io: CliIo, options: SessionOptions): Promise<void> {
  const members = await withClient(io, options, listMembers);
  const rows = members.map(({ id, name, votes, links, here }) => [
    name,
    `id ${id}`,
    counted(votes, "vote"),
    here ? "here" : "not here",
    links.map(({ address, port }) => `${address} port ${port}`).join(", "),
  ]);
  printResult(io, options, { members }, formatTable(io, rows));
}

function absentLines(absent: readonly string[]): string[] {
  if (absent.length === 0) return [];
  return [`${absent.join(", ")}: offline; gets the new member list on return.`];
}

export async function runAdd(io: CliIo, options: AddFlags, name: string): Promise<void> {
  const votes = options.votes === undefined ? undefined : Number(options.votes);
  if (votes !== undefined && !(Number.isInteger(votes) && votes >= 0 && votes <= 100))
    throw new SystoleError(
      "usage",
      `"${options.votes}" is not a number of votes from 0 to 100, so nothing was changed.`,
    );
  const node = { name, links: options.address.map(readAddress), ...given({ votes }) };
  const lookup = { ...options, awaitsIdle: false };
  const found = options.ifMissing && (await withClient(io, lookup, (session) => existingMember(session, node)));
  if (found) return printUnchanged(io, options, found);

  const done = await withClient(io, options, (session) => addMember(session, node));
  const next = `${name} belongs to the cluster now, with the id ${done.id}. Start it with the same configuration file, except for "node", and the same key.`;
  printResult(io, options, { changed: true, ...done }, next, absentLines(done.absent));
}

/**
 * Parses `NODE ADDRESS... [NODE ADDRESS...]`. A word after an address starts the next node, unless it looks like an
 * address or is the last word.
 */
function readAddressChanges(node: string, words: readonly string[]) {
  const links: ReturnType<typeof readAddress>[] = [];
  const changes = [{ name: node, links }];
  for (const [index, word] of words.entries()) {
    const current = changes.at(-1)?.links ?? links;
    const isName = current.length > 0 && index < words.length - 1 && !/:|^\d+\.[\d.]+$/.test(word);
    if (isName) changes.push({ name: word, links: [] });
    else current.push(readAddress(word));
  }
  return changes;
}

/** Maps each address that a node gives up to the new one of the same link. */
function successorsOf(members: readonly AddressRequest[], changes: readonly AddressRequest[]): Map<string, string> {
  const pairs = changes.flatMap(({ name, links }) => {
    const wanted = links.map(({ address }) => address);
    const present = members.find((member) => member.name === name)?.links ?? [];
    return present.flatMap(({ address }, link) =>
      wanted.includes(address) ? [] : [[address, wanted[link] ?? address] as const],
    );
  });
  return new Map(pairs);
}

export async function runAddress(
  io: CliIo,
  options: AddressFlags,
  node: string,
  words: readonly string[],
): Promise<void> {
  const changes = readAddressChanges(node, words);
  const { file } = options;
  if (file !== undefined) {
    (await import("../../../node/config/addresses.ts")).writeAddresses(file, changes);
    const next =
      "Do the same on every node. A node that waits for its address continues automatically; restart any other.";
    return printResult(io, options, { file }, `${file} is written. ${next}`);
  }

  const done = await withClient(io, options, async (session) => {
    // Query before the change, so that a failed query cannot hide that the change has succeeded.
    const successors = successorsOf(await listMembers(session), changes);
    const references = referencesToAddresses((await queryCib(session)).cib, successors);
    return { ...(await changeAddresses(session, changes)), references };
  });

  const left = done.references.map((reference) => `  ${reference.text}`);
  const heading =
    "The configuration still names an old address. Before you remove that from its machine, change it in:";
  const lines = changes.map(({ name, links }) => {
    const addresses = links.map(({ address }) => address).join(" and ");
    if (!done.pending.includes(name))
      return `${name} has ${addresses} now${left.length === 0 ? ", and needs no other address" : ""}.`;
    return `${name} changes to ${addresses} when ${done.awaited.join(", ")} is online and the nodes reach each other there. Until then both addresses are in use.`;
  });
  printResult(
    io,
    options,
    done,
    [...lines, ...(left.length === 0 ? [] : [heading, ...left])].join("\n"),
    absentLines(done.absent.filter((absentNode) => !done.awaited.includes(absentNode))),
  );
}

/** Parses a positive duration, and returns it in milliseconds. */
export function readValidity(written: string): number {
  const forMs = parseMilliseconds(written);
  if (forMs !== undefined && forMs > 0) return forMs;
  throw new SystoleError("usage", `"${written}" is not a duration. Write one such as 10min or 2h.`);
}

export function formatToken(
  where: string,
  { token, untilEpochMs }: { token: string; untilEpochMs: number },
  command = "systole cluster join",
): string {
  const until = new Date(untilEpochMs).toISOString().replace("T", " ").slice(0, 16);
  return `Run this on ${where}, until ${until} UTC:\n  ${command} ${token}`;
}

export async function runReplace(io: CliIo, options: ReplaceFlags, node: string): Promise<void> {
  const forMs = readValidity(options.for);
  const done = await withClient(io, options, (session) =>
    replaceMember(session, node, { forMs, acceptsLoss: options.acceptLoss === true }),
  );
  printResult(io, options, done, formatToken("the new machine", done), [
    `The old machine of ${node} cannot join any more. It still has the key and the secrets: wipe it, or run "systole key change" later.`,
    `Make sure that the fence device of ${node} reaches the new machine: same outlet or BMC address, or change the device.`,
  ]);
}

export async function runRemove(io: CliIo, options: SessionOptions, node: string): Promise<void> {
  const { done, bound } = await withClient(io, options, async (session) => {
    // Query before the removal, so that a failed query cannot hide that the removal has succeeded.
    const { cib } = await queryCib(session);
    const references = referencesToNode(cib, node);
    return { bound: boundOnlyTo(cib, momentNow(), node), done: { ...(await removeMember(session, node)), references } };
  });

  for (const one of bound) {
    const stranded = `${one.id} ${bindingText(one)}, so no node starts it. Save that data before you erase the machine.`;
    io.err(`Warning: ${stranded} ${releaseText(one)}\n`);
  }

  const text = `${node} does not belong to the cluster any more. Its files, with the cluster key and the secrets, are still on its machine: "systole cluster destroy" there sets them aside.`;
  const left = done.references.map((reference) => `  ${reference.text}`);
  const heading = `The configuration still names ${node}. Unless a node of this name returns, replace or remove it in:`;
  printResult(
    io,
    options,
    done,
    [text, ...(left.length === 0 ? [] : [heading, ...left])].join("\n"),
    absentLines(done.absent),
  );
}

export async function createKey(io: CliIo, options: SessionOptions & IfMissing, file: string): Promise<void> {
  if (options.ifMissing && existsSync(file)) {
    const fingerprint = keyFingerprint(readKeyFile(file));
    return printUnchanged(io, options, {
      file,
      fingerprint,
      summary: `${file} has a key already, fingerprint ${fingerprint}.`,
    });
  }

  const { fingerprint } = createKeyFile(file);
  const text = `${file} has a new key, fingerprint ${fingerprint}. Copy it to every node of the cluster, readable by its owner only.`;
  printResult(io, options, { changed: true, file, fingerprint }, text);
}

export async function changeKey(io: CliIo, options: SessionOptions & { readonly fingerprint?: string }): Promise<void> {
  const done = await withClient(io, options, (session) => rotateKey(session, options.fingerprint));
  const text = `${done.nodes.join(", ")} have a new key, fingerprint ${done.fingerprint}. The old key is no longer valid.`;
  printResult(io, options, done, text);
}
