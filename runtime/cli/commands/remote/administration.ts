// Arguments and output of `systole remote list`, `add`, `invite`, `join`, `revoke` and `remove`.

import type { IfMissing } from "../../../client/existing/compare.ts";
import { existingRemoteMachine } from "../../../client/existing/machine.ts";
import { type JoinedRemoteNode, joinAsRemote } from "../../../client/remote/join.ts";
import {
  addRemoteNode,
  existingRemoteNode,
  inviteRemoteNode,
  type ListedRemoteNode,
  listRemoteNodes,
  type RemoteInvitation,
  removeRemoteNode,
  revokeRemoteKey,
} from "../../../client/remote/nodes.ts";
import { given } from "../../../kernel/objects.ts";
import { remoteConfigSchema } from "../../../protocol/config-schema.ts";
import type { CliIo } from "../../io.ts";
import { applyOptions, printDangers } from "../../run-change.ts";
import { type ChangeOptions, printResult, printUnchanged, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";
import { ownCommand, tokenText } from "../cluster/setup.ts";
import { readSettings } from "../cluster/setup-flags.ts";
import { formatToken, readAddress, readValidity } from "../member/handlers.ts";

export interface InviteFlags extends SessionOptions {
  readonly for: string;
}

export interface AddFlags extends InviteFlags, IfMissing {
  readonly address?: string;
  readonly reconnectInterval?: string;
}

export interface JoinFlags extends IfMissing {
  readonly json?: true;
  readonly tokenFile?: string;
  readonly dir: string;
  readonly set?: readonly string[];
  readonly start: boolean;
}

export async function runList(io: CliIo, options: SessionOptions): Promise<void> {
  const nodes = await withClient(io, options, listRemoteNodes);
  const rows = nodes.map((node) => [node.name, node.kind, node.state, formatServer(node), formatKey(node)]);
  const gaps = nodes.flatMap(({ name, fenceGap }) => (fenceGap ? [`${name} cannot be fenced. ${fenceGap}`] : []));
  const table = [formatTable(io, rows), ...gaps].join("\n");
  printResult(io, options, { nodes }, table || "There are no remote nodes. To add one: systole remote add NAME");
}

function formatServer({ server, port, addressInUse }: ListedRemoteNode): string {
  const configured = server === undefined ? "" : `${server} port ${port}`;
  if (addressInUse === undefined) return configured;
  return `${addressInUse.server} port ${addressInUse.port} (no answer yet at ${configured})`;
}

function formatKey({ keyChangedEpochMs, invitedUntilEpochMs }: ListedRemoteNode): string {
  const key =
    keyChangedEpochMs === undefined ? "no key" : `key of ${new Date(keyChangedEpochMs).toISOString().slice(0, 10)}`;
  return invitedUntilEpochMs === undefined ? key : `${key}, invited`;
}

/** Like `readAddress`, but also accepts a host name. */
function readServer(written: string): { readonly server: string; readonly port?: number } {
  const [, name, suffix = ""] = /^((?=[\d.-]*[a-z])[a-z\d][a-z\d.-]*)(:\d+)?$/i.exec(written) ?? [];
  const port = Number(suffix.slice(1));
  if (name !== undefined && suffix === "") return { server: name };
  if (name !== undefined && port > 0 && port < 65_536) return { server: name, port };

  const { address, ...rest } = readAddress(written);
  return { server: address, ...rest };
}

export async function runAdd(io: CliIo, options: AddFlags, node: string): Promise<void> {
  const { address, reconnectInterval } = options;
  const request = {
    ...(address !== undefined && readServer(address)),
    ...given({ reconnectInterval }),
    validForMs: readValidity(options.for),
  };
  const found =
    options.ifMissing && (await withClient(io, options, (session) => existingRemoteNode(session, node, request)));
  if (found) return printUnchanged(io, options, found);

  printInvitation(io, options, node, await withClient(io, options, (session) => addRemoteNode(session, node, request)));
}

export async function runInvite(io: CliIo, options: InviteFlags, node: string): Promise<void> {
  const validForMs = readValidity(options.for);
  const invitation = await withClient(io, options, (session) => inviteRemoteNode(session, node, { validForMs }));
  printInvitation(io, options, node, invitation);
}

function printInvitation(io: CliIo, options: SessionOptions, node: string, invitation: RemoteInvitation): void {
  if (!options.json) printDangers(io, invitation.warnings);
  printResult(
    io,
    options,
    { changed: true, node, ...invitation },
    formatToken(node, invitation, "systole remote join"),
  );
}

export async function runJoin(io: CliIo, options: JoinFlags, argument: string | undefined): Promise<void> {
  const token = await tokenText(io, argument, options.tokenFile, "systole remote invite NAME");
  const { dir: directory, start } = options;
  const settings = readSettings(options.set, remoteConfigSchema);
  const found = options.ifMissing && (await existingRemoteMachine(token, { directory, settings }));
  if (found) return printUnchanged(io, options, found);

  const joined = await joinAsRemote(token, { directory, start, settings, command: ownCommand() });

  const { file, logFile } = joined;
  const background = `The daemon runs in the background and writes to ${logFile}. After a reboot: systole remote run ${file}`;
  printResult(
    io,
    options,
    { changed: true, ...joined },
    formatJoined(joined),
    logFile === undefined ? [] : [background],
  );
}

function formatJoined({ cluster, node, file, state }: JoinedRemoteNode): string {
  switch (state) {
    case "written":
      return `${file} is written. Start the daemon with "systemctl enable --now systole-remote" or "systole remote run ${file}". Then repeat this command to join.`;
    case "joined":
      return `${node} has a new key of ${cluster}, but is not connected. On a member, "systole status" says why.`;
    case "online":
      return `${node} is online in ${cluster}, with a new key.`;
  }
}

export async function runRevoke(io: CliIo, options: ChangeOptions, node: string): Promise<void> {
  const done = await withClient(io, options, (session) => revokeRemoteKey(session, node, applyOptions(io, options)));
  const text = done.changed ? `The key of ${node} is revoked.` : `${node} has no key.`;
  printResult(io, options, { node, ...done }, `${text} To admit it again: systole remote invite ${node}`);
}

export async function runRemove(io: CliIo, options: ChangeOptions, node: string): Promise<void> {
  const { summary, notes } = await withClient(io, options, (session) =>
    removeRemoteNode(session, node, applyOptions(io, options)),
  );
  const next = `On its machine, run "systemctl disable --now systole-remote", and delete its files.`;
  printResult(io, options, { node, notes }, `${summary} ${next}`, notes);
}
