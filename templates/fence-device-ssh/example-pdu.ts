// Example fence device for a PDU with a command line over SSH. The dialogue is that of APC's rack PDUs: replace PROMPT, SUCCESS and the commands with those of
// your device.

import {
  AgentError,
  type ByteReader,
  defineFenceDevice,
  type Power,
  powerOfAll,
  Secret,
  type Spawn,
  type Static,
  type Subprocess,
  Type,
} from "systole/sdk";

const PROMPT = /(^|\n)apc> ?$/;
const SUCCESS = /^E000: /m;

const parameters = Type.Object({
  address: Type.String({ description: "IP address or host name of the PDU" }),
  port: Type.Integer({ description: "SSH port of the PDU", default: 22, minimum: 1, maximum: 65_535 }),
  username: Type.String({ description: "User of the PDU" }),
  password: Secret("Password of that user"),
  knownHosts: Type.String({
    description: "File with the host key of the PDU, as ssh-keyscan prints it",
    pattern: "^/\\S+$",
  }),
});

interface Context {
  readonly params: Static<typeof parameters>;
  readonly spawn: Spawn;
}

/** `sshpass -e` takes the password from the environment: every user of the machine can read arguments. Only the key in `knownHosts` is trusted. */
function sshArguments(address: string, port: string, username: string, knownHosts: string): string[] {
  const options = [
    "StrictHostKeyChecking=yes",
    `UserKnownHostsFile=${knownHosts}`,
    "GlobalKnownHostsFile=/dev/null",
    "PubkeyAuthentication=no",
    "NumberOfPasswordPrompts=1",
    "LogLevel=ERROR",
  ].flatMap((option) => ["-o", option]);
  return ["-e", "ssh", "-F", "/dev/null", "-tt", ...options, "-p", port, "-l", username, "--", address];
}

/** Reads until the text matches `end`, or the stream ends. */
async function readText(reader: ByteReader, end?: RegExp): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  while (end?.test(text) !== true) {
    const bytes = await reader.read();
    if (bytes === undefined) break;
    text += decoder.decode(bytes, { stream: true });
  }
  return text;
}

async function readUntilPrompt(ssh: Subprocess): Promise<string> {
  const text = await readText(ssh.stdout, PROMPT);
  if (PROMPT.test(text)) return text;

  const reason = (await readText(ssh.stderr)).trim().split(/\r?\n/).slice(-2).join(" ");
  throw new AgentError("generic", `The SSH session ended with exit code ${(await ssh.wait()).code}. ${reason}`);
}

/** Logs in, runs one command, and returns its output. */
async function runCommand({ params, spawn }: Context, command: string): Promise<string> {
  const { address, port, username, password, knownHosts } = params;
  const ssh = await spawn("sshpass", sshArguments(address, `${port}`, username, knownHosts), {
    env: { SSHPASS: password },
  });
  const type = (line: string) => ssh.stdin.write(new TextEncoder().encode(`${line}\r`));

  // Many PDUs discard what is typed before their prompt, and take no command as an argument of ssh.
  await readUntilPrompt(ssh);
  await type(command);
  const output = await readUntilPrompt(ssh);

  // A PDU has few sessions, and may keep one that was not ended for minutes.
  await type("exit");
  await ssh.wait();

  if (SUCCESS.test(output)) return output;
  throw new AgentError(
    "generic",
    `The PDU refused "${command}": ${/^E\d+: .*/m.exec(output)?.[0] ?? "no result code"}`,
  );
}

/** A target is an outlet's number, or several with commas. Anything else, such as `all`, must not reach the command line. */
function outletsOf(target: string): string[] {
  if (/^[1-9]\d*(,[1-9]\d*)*$/.test(target)) return target.split(",");
  throw new AgentError("not-configured", `"${target}" is not the number of an outlet. Check pcmk_host_map.`);
}

/** Finds a line such as ` 3: Server: Off`. A star after the state means that a command is pending. */
function powerIn(output: string, outlet: string): Power {
  const state = new RegExp(`^ *${outlet}: .*: (\\S+) *$`, "m").exec(output)?.[1];
  return state === "On" ? "on" : state === "Off" ? "off" : "unknown";
}

export default defineFenceDevice({
  name: "example-pdu",
  summary: "Switches outlets of a PDU over SSH",
  strict: true,
  parameters,
  // Exactly this command line, and no other program.
  permissions: { run: [`sshpass ${sshArguments("{address}", "{port}", "{username}", "{knownHosts}").join(" ")}`] },
  // A PDU's processor can take seconds for a login.
  timeouts: { power: "30s", setPower: "30s", check: "30s" },
  // A node makes one call at a time to this address.
  bmcParameter: "address",
  // A power supply bridges short gaps.
  settleTime: "2s",
  minOffTime: "5s",

  async power(target, ctx) {
    const outlets = outletsOf(target);
    const output = await runCommand(ctx, `olStatus ${outlets.join(",")}`);
    return powerOfAll(outlets.map((outlet) => powerIn(output, outlet)));
  },

  async setPower(target, want, ctx) {
    await runCommand(ctx, `${want === "on" ? "olOn" : "olOff"} ${outletsOf(target).join(",")}`);
  },

  async check(ctx) {
    await runCommand(ctx, "olStatus all");
  },
});
