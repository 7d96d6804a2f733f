// Arguments and output of `systole member` and `systole key change`.

import { isIP } from "node:net";
import { addMember, listMembers, removeMember, rotateKey } from "../../../client/members.ts";
import { given } from "../../../kernel/objects.ts";
import { SystoleError } from "../../../os/errors.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export interface AddFlags extends SessionOptions {
  readonly address: readonly string[];
  readonly votes?: string;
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
    span(name),
    span(`id ${id}`),
    span(votes === 1 ? "1 vote" : `${votes} votes`),
    span(here ? "here" : "not here"),
    span(links.map(({ address, port }) => `${address} port ${port}`).join(", ")),
  ]);
  printResult(io, options, { members }, columns(rows, "  ", renderOptions(io)).join("\n"));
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
  const done = await withClient(io, options, (session) => addMember(session, node));
  const next = `${name} belongs to the cluster now, with the id ${done.id}. Start it with the same configuration file, except for "node", and the same key.`;
  printResult(io, options, done, next, absentLines(done.absent));
}

export async function runRemove(io: CliIo, options: SessionOptions, node: string): Promise<void> {
  const done = await withClient(io, options, (session) => removeMember(session, node));
  const text = `${node} does not belong to the cluster any more. Its files, with the cluster key and the secrets, are still on its machine: delete them, or never start it again with them.`;
  printResult(io, options, done, text, absentLines(done.absent));
}

export async function changeKey(io: CliIo, options: SessionOptions & { readonly fingerprint?: string }): Promise<void> {
  const done = await withClient(io, options, (session) => rotateKey(session, options.fingerprint));
  const text = `${done.nodes.join(", ")} have a new key, fingerprint ${done.fingerprint}. The old key is no longer valid.`;
  printResult(io, options, done, text);
}
