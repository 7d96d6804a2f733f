// The program of `systole conform --real` that runs inside the isolation (isolation/launch.ts). No code of the plugin's
// author runs before the isolation is verified.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Value } from "typebox/value";
import { quotedOutput } from "../../../sdk/quoted-output.ts";
import { plainText } from "../../model/one-line.ts";
import { SystoleError } from "../../os/errors.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";
import { Bench } from "./bench.ts";
import { HostedAgent, STATE_DIRECTORY } from "./hosted-agent.ts";
import { isolationProblems } from "./isolation/verify.ts";
import { type Message, type RealReport, Request } from "./messages.ts";
import { Resource } from "./resource.ts";
import { runChecks } from "./verdicts.ts";

/** Enough to initialise a database or to unpack an image on a busy machine. */
const SETUP_TIMEOUT_MS = 600_000;

function send(message: Message): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()));
}

/**
 * Runs the --setup command. Its output goes to a file, because programs that it leaves running would keep a pipe open.
 */
async function runSetup(script: string): Promise<void> {
  const file = join(STATE_DIRECTORY, "setup.log");
  const output = openSync(file, "a");
  const shell = spawn("sh", ["-ec", script], {
    stdio: ["ignore", output, output],
    detached: true,
    timeout: SETUP_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  closeSync(output);
  await once(shell, "exit");
  if (shell.exitCode === 0) return;

  const how = shell.killed ? "has timed out" : `has failed with ${shell.signalCode ?? `exit code ${shell.exitCode}`}`;
  const said = plainText(quotedOutput(readFileSync(file, "utf8")));
  throw new SystoleError("conform-failed", `No rule was checked, because the setup ${how}${said}`);
}

async function check(request: Request): Promise<RealReport> {
  const problems = isolationProblems(request.outside);
  if (problems.length > 0) throw new SystoleError("isolation-failed", `${problems.join("; ")}.`);

  await send({ checking: "the setup" });
  mkdirSync(STATE_DIRECTORY);
  const agent = await HostedAgent.open(request.source);
  const { parameters, sibling, setup } = request;
  const resource = new Resource(agent, agent.manifest.name, parameters);
  const second = sibling && new Resource(agent, "sibling", { ...parameters, ...sibling });
  if (setup !== undefined) await runSetup(setup);

  const bench = new Bench(agent, resource, second);
  const results = await runChecks(bench, request, (rule) => send({ checking: rule }));
  return { plugin: `resource agent ${agent.manifest.name}`, ...results };
}

async function main(): Promise<void> {
  // An agent that kills by a pattern must not find its service's name in this command line.
  process.title = "systole-conform";
  process.once("disconnect", () => process.exit());
  const [request] = await once(process, "message");
  assert(Value.Check(Request, request));

  try {
    await send({ report: await check(request) });
  } catch (error) {
    if (!(error instanceof SystoleError || error instanceof PluginError)) throw error;
    await send({ code: error.code, problem: error.message });
  }
  process.exit();
}

void main();
