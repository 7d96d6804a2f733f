// What `systole member …` and `systole key change` do.

import { isIP } from "node:net";
import { given } from "../../../kernel/objects.ts";
import { EXIT } from "../../../os/errors.ts";
import { CliFailure } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type SessionOptions, tell, withClient } from "../../session.ts";
import { whoAsks } from "../../who-asks.ts";

/** What is said of a new node. */
export interface AddFlags extends SessionOptions {
  readonly address: readonly string[];
  readonly votes?: string;
}

/** Every node writes its file, and may be busy. */
const CHANGE_TIMEOUT_MS = 60_000;

/** An address as people write it: `192.0.2.4`, `192.0.2.4:7405`, `2001:db8::4`, `[2001:db8::4]:7405`. */
export function readAddress(written: string): { readonly address: string; readonly port?: number } {
  const [, bracketed, plain = written, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(written) ?? [];
  const address = bracketed ?? plain;
  const number = port === undefined ? undefined : Number(port);
  if (isIP(address) === 0 || (number !== undefined && (number < 1 || number > 65_535))) {
    const text = `"${written}" is no address, so nothing was changed. Write an IP address, such as 192.0.2.4, or one with a port, such as 192.0.2.4:7405.`;
    throw new CliFailure("usage", EXIT.usage, text);
  }
  return { address, ...given({ port: number }) };
}

/** All nodes with their addresses. */
export async function listMembers(io: CliIo, options: SessionOptions): Promise<void> {
  const { nodes } = await withClient(io, options, (client) => client.call("member-list", {}));
  const lines = nodes.map(({ id, name, votes, links, here }) => [
    name,
    `id ${id}`,
    votes === 1 ? "1 vote" : `${votes} votes`,
    here ? "here" : "not here",
    links.map(({ address, port }) => `${address} port ${port}`).join(", "),
  ]);
  if (options.json) io.out(`${JSON.stringify({ ok: true, members: nodes })}\n`);
  else
    io.out(
      `${columns(
        lines.map((cells) => cells.map((cell) => span(cell))),
        "  ",
        renderOptions(io),
      ).join("\n")}\n`,
    );
}

function laterText(absent: readonly string[]): string[] {
  if (absent.length === 0) return [];
  return [`${absent.join(", ")}: not here now, and will take the new list when it comes.`];
}

/** Adds a node. */
export async function addMember(io: CliIo, options: AddFlags, name: string): Promise<void> {
  const votes = options.votes === undefined ? undefined : Number(options.votes);
  if (votes !== undefined && !(Number.isInteger(votes) && votes >= 0 && votes <= 100))
    throw new CliFailure(
      "usage",
      EXIT.usage,
      `"${options.votes}" is no number of votes from 0 to 100, so nothing was changed.`,
    );
  const node = { name, links: options.address.map(readAddress), ...given({ votes }) };
  const done = await withClient(io, options, (client) =>
    client.call("member-add", { who: whoAsks(io), node }, { timeoutMs: CHANGE_TIMEOUT_MS }),
  );
  const next = `${name} belongs to the cluster now, with the id ${done.id}. Start it with the same configuration file, but for "node", and the same key.`;
  tell(io, options, done, next, laterText(done.absent));
}

/** Removes a node that has stopped. */
export async function removeMember(io: CliIo, options: SessionOptions, node: string): Promise<void> {
  const done = await withClient(io, options, (client) =>
    client.call("member-remove", { who: whoAsks(io), node }, { timeoutMs: CHANGE_TIMEOUT_MS }),
  );
  const text = `${node} does not belong to the cluster any more. Its files are still on its machine: delete them, or never start it again with them.`;
  tell(io, options, done, text, laterText(done.absent));
}

/** Gives all nodes a new key. */
export async function changeKey(io: CliIo, options: SessionOptions & { readonly fingerprint?: string }): Promise<void> {
  const { fingerprint } = options;
  const done = await withClient(io, options, (client) =>
    client.call("key-change", { who: whoAsks(io), ...given({ fingerprint }) }, { timeoutMs: 3 * CHANGE_TIMEOUT_MS }),
  );
  tell(
    io,
    options,
    done,
    `${done.nodes.join(", ")} have a new key, fingerprint ${done.fingerprint}. The old one is worth nothing now.`,
  );
}
