// Synchronous I/O in a node's process is confined to paths that no resource, secret reference or service chooses. See
// docs/internals/hung-file-systems.md.

import assert from "node:assert/strict";
import { test } from "node:test";
import { layer, type Source, sources } from "./sources.ts";

const NODE_LAYERS = new Set([
  "formats",
  "os",
  "plugin-host",
  "protocol",
  "node",
  "pacemaker-tools",
  "api",
  "remote",
  "main",
]);

/** Files below runtime/, by what they touch. A name that ends with "/" is a directory. */
const SYNCHRONOUS: Readonly<Record<string, readonly string[]>> = {
  "paths of resources, once they are known to be on the node's own file systems": [
    "os/files/mounts.ts",
    "os/files/resource-files.ts",
  ],
  "the caller's path; the callers are listed here": ["os/atomic-file.ts", "os/bounded-read.ts"],
  "the state directory": [
    "node/events/event-history.ts",
    "node/fencing/memory-file.ts",
    "node/store/backup.ts",
    "os/state-directory.ts",
    "plugin-host/calls/boot-memory.ts",
    "plugin-host/capabilities/state.ts",
    "plugin-host/files/gate.ts",
    "plugin-host/host.ts",
    "run-node.ts",
  ],
  "paths in the node's own configuration": [
    "api/listen.ts",
    "api/server.ts",
    "node/remote/key-file.ts",
    "node/config/",
    "node/diagnostics/node-report.ts",
    "node/fencing/watchdog-device.ts",
    "os/exit-reason.ts",
    "os/log.ts",
  ],
  "the installation, and plugins that the operator installs": [
    "os/version.ts",
    "plugin-host/catalogue/bundled.ts",
    "plugin-host/catalogue/loader.ts",
    "plugin-host/package/",
    "plugin-host/sandbox/",
    "plugin-host/trust/",
  ],
  "/proc, /sys, /dev, /run and the system's own configuration": [
    "node/diagnostics/foreign-cluster-manager.ts",
    "node/diagnostics/health-check.ts",
    "node/diagnostics/own-unit.ts",
    "node/network/crash-notice.ts",
    "os/boot-id.ts",
    "os/clock.ts",
    "os/machine-identity.ts",
    "os/panic.ts",
    "os/processes/control-groups.ts",
    "os/processes/cpu-group.ts",
    "os/processes/tokens.ts",
    "os/processes/login-sessions.ts",
    "os/processes/marks.ts",
    "os/processes/operation-groups.ts",
    "os/processes/proc.ts",
    "os/processes/running-programs.ts",
    "os/programs/posix-spawn.ts",
    "os/programs/user.ts",
    "os/scheduling-priority.ts",
    "os/shortages.ts",
    "os/watch/units.ts",
    "plugin-host/capabilities/network/trust-store.ts",
    "plugin-host/classes/systemd-units.ts",
    "plugin-host/corosync/disconnect.ts",
    "plugin-host/files/systemd.ts",
  ],
  "the standard error stream": ["node/node-process.ts"],
  "a socket's descriptor": ["os/files/unix-socket.ts"],
  "anything, because it runs in another process": [
    "os/files/helper-main.ts",
    "os/group-name.ts",
    "pacemaker-tools/agents/lists.ts",
    "pacemaker-tools/agents/metadata.ts",
    "pacemaker-tools/cib-store.ts",
    "pacemaker-tools/corosync/original.ts",
    "pacemaker-tools/process-context.ts",
    "pacemaker-tools/programs/crm_shadow.ts",
    "plugin-host/kit/deno.ts",
    "plugin-host/kit/project.ts",
    "plugin-host/kit/test-module.ts",
    "plugin-host/standalone-agent.ts",
  ],
};

const nodeSources = sources.filter(({ path }) => NODE_LAYERS.has(layer(path)));

function isSynchronous({ text, imports }: Source): boolean {
  const uses = (module: RegExp) => imports.some(({ specifier, typeOnly }) => !typeOnly && module.test(specifier));
  const hasCall = uses(/^node:(fs|child_process)$/) && /\b[a-z]+[A-Za-z]*Sync\b/.test(text);
  return hasCall || uses(/\/(atomic-file|bounded-read)\.ts$/);
}

test("synchronous I/O in a node is confined to the listed files", () => {
  const found = nodeSources.filter(isSynchronous).map(({ path }) => path.slice("runtime/".length));
  const listed = Object.values(SYNCHRONOUS).flat();
  const covers = (entry: string, path: string) => (entry.endsWith("/") ? path.startsWith(entry) : path === entry);

  const unlisted = found.filter((path) => !listed.some((entry) => covers(entry, path)));
  const unused = listed.filter((entry) => !found.some((path) => covers(entry, path)));

  assert.deepEqual({ unlisted, unused }, { unlisted: [], unused: [] });
});

test("procText reads no file that comes from a process's memory", () => {
  const found = nodeSources.filter(({ text }) => /procText\([^)]*\/(environ|cmdline|\w*maps)\b/.test(text));

  assert.deepEqual(
    found.map(({ path }) => path),
    [],
  );
});
