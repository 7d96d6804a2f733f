// Runs the user's own `ssh` so that it survives Ctrl-C, but never outlives this process.

import { spawn } from "node:child_process";
import { type Readable, Writable } from "node:stream";
import { assert } from "../../kernel/assert.ts";
import { errorText } from "../../os/errors.ts";

/** The exit code of ssh for its own failures. Any other code is that of the remote command. */
export const SSH_FAILED = 255;

/**
 * Wraps ssh, which has to stay in the terminal's process group for its prompts, and therefore gets each Ctrl-C.
 *
 * - A command may still need its connection after Ctrl-C, to undo a step. So SIGINT is ignored. It is also blocked
 *   where `env` can do that, because the client of a ControlMaster installs a handler even for an ignored signal.
 * - A guard terminates ssh and its proxy if descriptor 3 closes without a line, as it does when this process dies.
 */
const WRAPPER = `
command -v ssh >/dev/null || { echo "ssh is not installed on this machine" >&2; exit ${SSH_FAILED}; }
trap '' INT
(trap '' TERM; read -r line <&3 || kill $(cat /proc/$$/task/$$/children) $$) >/dev/null 2>&1 &
env --block-signal=INT true 2>/dev/null && exec env --block-signal=INT ssh "$@" 3<&-
exec ssh "$@" 3<&-`;

/** These override the user's configuration: no terminal, no forwarded port, and no other command. */
const SESSION_OPTIONS = ["-T", "-oClearAllForwardings=yes", "-oRemoteCommand=none"];
/** Some requests have no timeout, so ssh has to notice a dead link. By default it gives up after three intervals. */
const KEEPALIVE = "-oServerAliveInterval=15";
/** BatchMode does not reach the ssh for a ProxyJump, but the environment does. */
const NO_PROMPTS = { SSH_ASKPASS_REQUIRE: "force", SSH_ASKPASS: "false" };

/** The time for the last output after the exit. A proxy or a ControlMaster may keep the pipes open for good. */
const DRAIN_MS = 500;
const MAX_MESSAGE_CHARACTERS = 4_096;

export interface SshOptions {
  /** Lets ssh ask for passwords and host keys on the terminal. */
  readonly prompts?: boolean | undefined;
  /** Gets what ssh and the remote side write to stderr. */
  readonly onMessage?: ((text: string) => void) | undefined;
}

export interface SshExit {
  /** `SSH_FAILED` also if a signal has ended ssh. */
  readonly code: number;
  /** The last lines on stderr. */
  readonly lines: readonly string[];
}

export interface SshProcess {
  readonly input: Writable;
  readonly output: Readable;
  readonly exited: Promise<SshExit>;
  /** Ends the session, and spares the proxy, which a ControlMaster may go on using. */
  close(): void;
  /** Terminates ssh with its proxy, which may be waiting for a host that does not answer. */
  abort(): void;
}

/** `host` is never parsed as an option, or by a local shell. `command` is text for the remote shell. */
export function startSsh(host: string, command: string, { prompts, onMessage }: SshOptions): SshProcess {
  const words = [...SESSION_OPTIONS, KEEPALIVE, ...(prompts ? [] : ["-oBatchMode=yes"]), "--", host, command];
  const child = spawn("/bin/sh", ["-c", WRAPPER, "ssh", ...words], {
    env: { ...process.env, ...(!prompts && NO_PROMPTS) },
    stdio: ["pipe", "pipe", "pipe", "pipe"],
  });
  const { stdin, stdout, stderr } = child;
  const guard = child.stdio[3];
  assert(guard instanceof Writable, "the guard has a pipe");

  // A write fails only if ssh has ended, and its exit reports that.
  for (const pipe of [stdin, stdout, stderr, guard]) pipe.on("error", () => {});
  let messages = "";
  stderr.setEncoding("utf8").on("data", (text: string) => {
    messages = `${messages}${text}`.slice(-MAX_MESSAGE_CHARACTERS);
    onMessage?.(text.replaceAll("\r", ""));
  });

  const dismissGuard = (): void => {
    if (guard.writable) guard.end("\n");
  };
  const exited = new Promise<SshExit>((resolve) => {
    child.once("error", (error) => resolve({ code: SSH_FAILED, lines: [errorText(error)] }));
    child.once("exit", () => {
      dismissGuard();
      setTimeout(() => {
        for (const pipe of child.stdio) pipe?.destroy();
      }, DRAIN_MS).unref();
    });
    child.once("close", (code) => resolve({ code: code ?? SSH_FAILED, lines: messages.match(/[^\r\n]+/g) ?? [] }));
  });

  return {
    input: stdin,
    output: stdout,
    exited,
    close() {
      dismissGuard();
      child.kill();
    },
    abort: () => void guard.end(),
  };
}
