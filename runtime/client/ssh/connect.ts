// Connects to the node of another machine: the control API runs over the standard streams of `ssh HOST systole relay`.

import { Duplex } from "node:stream";
import { commandLine } from "../../model/command-line.ts";
import { oneLine } from "../../model/one-line.ts";
import { EXIT, SystoleError } from "../../os/errors.ts";
import { type Connection, connectStream } from "../connection.ts";
import { usage } from "../errors.ts";
import { SSH_FAILED, type SshExit, type SshOptions, type SshProcess, startSsh } from "./process.ts";
import { RELAY_MARK } from "./relay.ts";

/** The limit for a login without prompts. It allows for a slow link, and a server whose DNS lookup times out. */
const LOGIN_TIMEOUT_MS = 20_000;
/** The exit code of a shell that does not find the program. */
const NOT_FOUND = 127;
/** With a ProxyJump, the cause precedes two lines about the closed connection. */
const REASON_LINES = 3;

export interface HostOptions extends SshOptions {
  /** The control socket on that machine. Default: the one that `systole` uses there. */
  readonly socket?: string | undefined;
  /** Ends the login, or later the connection. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * `host` is a destination of ssh. Each error of the attempt has it in `data.host`.
 * @throws SystoleError `ssh-failed`, `relay-missing`, and those of `connectApi`
 */
export async function connectHost(host: string, options: HostOptions = {}): Promise<Connection> {
  if (!/^[^-\p{Cc}]\P{Cc}*$/u.test(host))
    throw usage(`"${host}" is not a host. Name it as for ssh, such as admin@n1.example.com.`);

  const { socket, prompts, signal } = options;
  const ssh = startSsh(host, commandLine("relay", ...(socket === undefined ? [] : ["--socket", socket])), options);
  try {
    return await connectStream(await relayStream(ssh, host, prompts, signal), host);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(error.code, `${host}: ${error.message}`, { data: { host } });
  }
}

/** Resolves to the API's stream once the relay has started. The stream ends cleanly only if the node has closed it. */
async function relayStream(ssh: SshProcess, host: string, prompts = false, signal?: AbortSignal): Promise<Duplex> {
  let isStarted = false;
  const stream = new Duplex({
    allowHalfOpen: false,
    signal,
    read() {},
    write(bytes, _encoding, done) {
      ssh.input.write(bytes);
      done();
    },
    destroy(error, done) {
      if (isStarted) ssh.close();
      else ssh.abort();
      done(signal?.aborted ? new SystoleError("ssh-failed", "The connection was interrupted.") : error);
    },
  });
  void ssh.exited.then((exit) => {
    if (isStarted && exit.code === EXIT.ok) stream.push(null);
    else stream.destroy(isStarted ? linkError(host, exit) : loginError(exit));
  });

  // A person at a prompt gets no time limit.
  const timer = prompts ? undefined : setTimeout(() => stream.destroy(timeoutError()), LOGIN_TIMEOUT_MS);
  const rest = await new Promise<Buffer>((resolve, reject) => {
    stream.on("error", reject);
    let seen = Buffer.alloc(0);
    ssh.output.on("data", (bytes: Buffer) => {
      if (isStarted) return void stream.push(bytes);
      seen = Buffer.concat([seen.subarray(-RELAY_MARK.length), bytes]);
      const at = seen.indexOf(RELAY_MARK);
      isStarted = at !== -1;
      if (isStarted) resolve(seen.subarray(at + RELAY_MARK.length));
    });
  }).finally(() => clearTimeout(timer));
  stream.unshift(rest);
  return stream;
}

function reasonOf({ code, lines }: SshExit): string {
  return oneLine(lines.slice(-REASON_LINES).join(" ")).replace(/\.$/, "") || `exit code ${code}`;
}

function timeoutError(): SystoleError {
  const text = `ssh got no answer within ${LOGIN_TIMEOUT_MS / 1000} s. Check the network, or name another node of that cluster.`;
  return new SystoleError("ssh-failed", text);
}

function linkError(host: string, exit: SshExit): SystoleError {
  const text = `The ssh connection to ${host} has ended (${reasonOf(exit)}). What was requested may have been done: check the status.`;
  return new SystoleError("ssh-failed", text);
}

function loginError(exit: SshExit): SystoleError {
  const missing = (text: string) => new SystoleError("relay-missing", text);
  switch (exit.code) {
    case SSH_FAILED:
      return new SystoleError("ssh-failed", `ssh has failed (${reasonOf(exit)}). Check that ssh alone can log in.`);
    case NOT_FOUND:
      return missing(`"systole" cannot run there (${reasonOf(exit)}). Install it in the PATH that ssh commands get.`);
    case EXIT.usage:
      return missing("Its release of Systole is older than 0.5.0. Upgrade it, or log in and run the command there.");
    default:
      return missing(`"systole relay" did not start there (${reasonOf(exit)}). Check that this user may run it.`);
  }
}
