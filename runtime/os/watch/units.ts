// The systemd units that are not stopped. systemd keeps a link `invocation:UNIT` for each, for its journal (observed
// with systemd 252). Watching these needs no D-Bus client and no process.
//
// The links are no documented interface. Without them, units are polled.

import { readdirSync, watch } from "node:fs";
import { tryOrUndefined } from "../best-effort.ts";
import { type Cancel, source } from "./source.ts";

const DIRECTORY = "/run/systemd/units";
const PREFIX = "invocation:";

function open(wake: () => void): Cancel | undefined {
  // Fails without systemd, or if no inotify instance is left.
  const watcher = tryOrUndefined(() => watch(DIRECTORY, { persistent: false }, wake).on("error", () => undefined));
  return watcher && (() => watcher.close());
}

function read(): ReadonlySet<string> {
  return new Set(readdirSync(DIRECTORY).flatMap((name) => (name.startsWith(PREFIX) ? name.slice(PREFIX.length) : [])));
}

/**
 * Watches the units that are not stopped. The delay also hides the instant between the stop and the start of `systemctl
 * restart`, which a package upgrade runs.
 */
export const watchUnits = source({ open, read, delayMs: 50 });
