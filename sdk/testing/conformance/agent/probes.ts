// Scenarios for `monitor` with unusual replies: missing software, a paused service and failing commands.

import { AgentError, isAgentError } from "../../../errors.ts";
import { argvOf, type CapabilityCall, channelOf, formatCall, programOf } from "../capability-call.ts";
import { violation } from "../evidence.ts";
import { Advice } from "../finding.ts";
import { messageOf } from "../harness.ts";
import { renamed } from "../names.ts";
import { COMMAND_FAULT, type Fault } from "../recorded-context.ts";
import { isUnknown } from "./harness.ts";
import { prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";

/**
 * Recognizes an error message on stderr. Exit code 1 with such a message is a real error, as from `docker inspect`, and
 * not a normal result.
 */
const ERROR_REPORT = /\berror\b|\bcannot\b|\bfailed\b/i;

function subcommandOf(request: CapabilityCall): string {
  return argvOf(request).slice(0, 2).join(" ");
}

/**
 * Returns a function that chooses how to refuse each request. It first runs the agent through its life cycle, to learn
 * which commands use exit code 1 as a normal result. Those are refused with another code.
 */
export async function refusalsFor({ enter }: ScenarioContext): Promise<(request: CapabilityCall) => Fault> {
  const agent = await enter();
  const promotion = agent.spec.promotion === undefined ? [] : (["promote", "monitor", "demote"] as const);
  const requests: CapabilityCall[] = [];
  for (const verb of ["monitor", "start", "monitor", ...promotion, "stop", "stop", "start"] as const)
    requests.push(...(await agent.call(verb)).call.requests);
  if (agent.kill()) requests.push(...(await agent.call("monitor")).call.requests);
  const answers = requests.filter(({ reply }) => reply?.code === 1 && !ERROR_REPORT.test(reply.stderr ?? ""));
  const answering = new Set(answers.map(subcommandOf));
  return (request) =>
    channelOf(request) === "command" && answering.has(subcommandOf(request)) ? COMMAND_FAULT : "refuse";
}

/** Installed on every Linux machine. */
const BASE_PROGRAMS = new Set(
  `[ awk bash blkid cat cut df env find findmnt getent grep head hostname id ip kill ls lsblk mount mountpoint pgrep pidof ps readlink realpath
   runuser sed sh ss stat su sudo sysctl systemctl tail test timeout tr uname wc which
   blockdev chmod chown cp install ln mkdir mv rm sleep touch umount`.split(/\s+/),
);
export const BASE_FILES = /^\/(proc|sys|dev)\/|^\/etc\/(mtab|fstab|passwd|group|hosts|hostname|os-release|machine-id)$/;

/**
 * The fault of a request on a node that has only the base system's files. A read of another yields undefined: missing.
 */
function withoutFiles(request: CapabilityCall): Fault {
  const isRead = /^fs\.(read|stat|list)/.test(request.name);
  return isRead && !BASE_FILES.test(String(request.args[0])) ? { instead: undefined } : undefined;
}

/** The fault of a request on a node that has only the base system: other programs and files are missing. */
export function withoutSoftware(request: CapabilityCall): Fault {
  if (argvOf(request).length === 0 || BASE_PROGRAMS.has(programOf(request))) return withoutFiles(request);
  const message = `The program ${argvOf(request)[0]} is not installed on this node.`;
  if (request.name === "shell") return undefined;
  return { error: new AgentError("not-installed", message, { systemCode: "ENOENT" }) };
}

/** Whether a probe may fail with this error. The scheduler reads it as "not running, and cannot run here". */
function isHarmless(error: unknown): boolean {
  return isAgentError(error) && (error.code === "not-installed" || error.code === "arguments");
}

/** Programs with known states between running and stopped. For others, the kit would invent impossible replies. */
const INTERMEDIATE_STATES = [
  { program: /^systemctl$/, running: "active", states: ["deactivating", "activating"] },
  { program: /^(docker|podman|nerdctl)$/, running: "running", states: ["paused"] },
  { program: /^virsh$/, running: "running", states: ["paused", "in shutdown"] },
  { program: /^(lxc|lxc-info|incus)$/, running: "RUNNING", states: ["FROZEN"] },
  { program: /^supervisorctl$/, running: "RUNNING", states: ["STOPPING", "STARTING"] },
] as const;

export const PROBE_SCENARIOS = {
  async "probes-without-software"({ enter }) {
    // The second case, in which only the files are missing, is that of shared storage that another node has mounted.
    for (const inject of [withoutSoftware, withoutFiles]) {
      const agent = await enter();
      const options = { fault: (_at: number, request: CapabilityCall) => inject(request), isTrial: true };
      const { call, outcome } = await agent.call("monitor", options);
      const missing = call.requests.findLast((request) => inject(request) !== undefined);
      if (missing === undefined || outcome.answer === "stopped" || isHarmless(outcome.error)) continue;
      const did =
        "error" in outcome ? `failed: ${messageOf(outcome.error)}` : `returned ${JSON.stringify(outcome.answer)}`;
      const seen = `on a node without ${missing.args[0]}, \`monitor\` ${did}`;
      if (isUnknown(agent.stateOf({ call, outcome })))
        throw new Advice(`The resource would be held: ${seen}. Return "stopped" where the service cannot run.`);
      throw violation(seen, missing.trace, agent.sourceOf("monitor"));
    }
  },

  async "paused-is-not-stopped"(context) {
    const usual = (await (await prepareFor(context, "stop")).call("monitor")).call.requests;
    for (const { program, running, states } of INTERMEDIATE_STATES) {
      const statusCall = usual.find((request) => program.test(programOf(request)));
      if (statusCall === undefined) continue;
      for (const state of states) {
        const agent = await prepareFor(context, "stop");
        const fault = (_at: number, request: CapabilityCall): Fault =>
          program.test(programOf(request))
            ? { rewrite: (reply) => ({ ...reply, text: renamed(reply.text, running, state) }) }
            : undefined;
        if ((await agent.monitor({ fault, isTrial: true })) !== "stopped") continue;
        const seen = `\`monitor\` returned "stopped" when \`${formatCall(statusCall)}\` said "${state}"`;
        throw violation(seen, statusCall.trace, agent.sourceOf("monitor"));
      }
    }
  },
} satisfies Scenarios;
