// Runs a test file or a program in private PID, mount and network namespaces. When it ends for any reason, the kernel
// kills its processes and removes its mounts and networks.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { attempt, outputOf, PID_NAMESPACE, runSync } from "./command.ts";
import { requires } from "./requires.ts";

const INSIDE = "SYSTOLE_LAB_NAMESPACES";
/** Only decides how long a file that hangs takes. */
const FILE_TIMEOUT_MS = 900_000;
/** Grace period for a program's final output after it was asked to stop. */
const SHUTDOWN_MS = 30_000;
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** The shell stays the first process, because Node.js would not reap orphans. */
const INIT = 'ip link set lo up && mkdir -p /run/netns && mount -t tmpfs netns /run/netns && "$@"; exit $?';
const ISOLATED_NODE = [...PID_NAMESPACE, "--net", "sh", "-c", INIT, "init", process.execPath];

export interface NamespaceOptions {
  /** Replaces /etc/hosts: names by address. The addresses are put on the loopback interface. */
  readonly hosts?: Readonly<Record<string, string>>;
  /** Another reason to skip. */
  readonly skip?: string | false;
}

/** Executes this test file again in namespaces, and calls `define` there. It is reported as one test, and its skips. */
export function inNamespaces(name: string, { hosts, skip }: NamespaceOptions, define: () => void): void {
  if (process.env[INSIDE] === "1") {
    if (hosts !== undefined) addHosts(hosts);
    define();
    return;
  }

  test(name, { skip: skip || requires("namespaces") }, async (t) => {
    // The child reports to this process, not to the runner.
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const options = process.execArgv.filter((option) => !option.startsWith("--test-reporter"));
    const command = [...ISOLATED_NODE, ...options, "--test-reporter=tap", ...process.argv.slice(1)];
    const result = await attempt(command, { env: { ...env, [INSIDE]: "1" }, timeout: FILE_TIMEOUT_MS });

    for (const [, title, reason] of outputOf(result, name).matchAll(/^ *ok \d+ - (.*) # SKIP ?(.*)$/gm))
      await t.test(title, { skip: reason || true });
  });
}

/** Runs a TypeScript program, and resolves with its exit code. Signals reach it through `onStopRequest`. */
export async function runInNamespaces(file: string, args: readonly string[]): Promise<number> {
  const [program = "", ...words] = [...ISOLATED_NODE, "--import", "tsx", file, ...args];
  const child = spawn(program, words, { stdio: ["pipe", "inherit", "inherit"], detached: true });
  const stop = (): void => {
    child.stdin.end();
    setTimeout(() => child.kill("SIGKILL"), SHUTDOWN_MS).unref();
  };

  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  await once(child, "exit");
  for (const signal of STOP_SIGNALS) process.off(signal, stop);
  return child.exitCode ?? 1;
}

/** The request is the end of the standard input, which arrives even if the launcher is killed. */
export function onStopRequest(stop: () => void): void {
  process.stdin.on("end", stop).resume();
}

function addHosts(hosts: Readonly<Record<string, string>>): void {
  const commands = Object.keys(hosts).map((address) => `address replace ${address} dev lo\n`);
  runSync(["ip", "-batch", "-"], { input: commands.join("") });

  const lines = Object.entries(hosts).map(([address, names]) => `${address} ${names}\n`);
  const script = 'file=$(mktemp); cat >"$file"; chmod 644 "$file"; mount --bind "$file" /etc/hosts; rm "$file"';
  runSync(["sh", "-ec", script], { input: `127.0.0.1 localhost\n${lines.join("")}` });
}
