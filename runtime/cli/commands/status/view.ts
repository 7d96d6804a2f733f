// `systole status` and `status --watch`.

import { statusWithEvents, watchStatus } from "../../../client/diagnostics/status.ts";
import { asLines } from "../../../model/one-line.ts";
import { clockTime } from "../../../model/status/format.ts";
import type { ClusterStatus, StatusEvent } from "../../../model/status/schema.ts";
import { control } from "../../../os/terminal.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderStatus } from "../../render/status.ts";
import { type SessionOptions, withClient } from "../../session.ts";

/** Terminal codes for --watch. Each line is overwritten in place, because clearing the screen first would flicker. */
const HOME = control("\u001b[H");
const CLEAR_LINE = control("\u001b[K");
const CLEAR_BELOW = control("\u001b[J");

interface StatusOptions extends SessionOptions {
  readonly full?: true;
}

export async function showStatus(io: CliIo, options: StatusOptions): Promise<void> {
  const status = await withClient(io, options, statusWithEvents);
  io.out(
    `${options.json ? JSON.stringify(status) : renderStatus(status, renderOptions(io), options.full).join("\n")}\n`,
  );
}

/** Redraws the status on a terminal, prints it as one line per change with --json, and otherwise prints only events. */
export async function followStatus(io: CliIo, options: StatusOptions): Promise<void> {
  const onEvent = ({ epochMs, severity, text }: StatusEvent): void =>
    io.out(asLines([`${clockTime(epochMs)} ${severity === "info" ? "" : `${severity}: `}${text}`]));
  const printJson = (status: ClusterStatus): void => io.out(`${JSON.stringify(status)}\n`);
  const redraw = (status: ClusterStatus): void => {
    const lines = renderStatus(status, renderOptions(io), options.full).slice(0, Math.max(1, io.rows - 1));
    io.out(`${HOME}${lines.map((line) => `${line}${CLEAR_LINE}\n`).join("")}${CLEAR_BELOW}`);
  };
  const listeners = io.outIsTerminal || options.json ? { onStatus: options.json ? printJson : redraw } : { onEvent };
  await withClient(io, options, (client) => watchStatus(client, { signal: io.interrupted(), ...listeners }));
}
