// Scenarios for `monitor` with unusual replies: missing software, a paused service and failing commands.

import { AgentError, isAgentError } from "../../../errors.ts";
import { channelOf, type Deed, programOf, spellDeed, wordsOf } from "../capability-call.ts";
import { Broken } from "../finding.ts";
import { saidBy } from "../harness.ts";
import { renamed } from "../names.ts";
import { COMMAND_FAULT, type Fate } from "../recorded-context.ts";
import { type AgentRule, prepared, type Scenario, type Stage } from "./setup.ts";

/** A program with such a message uses exit code 1 for all errors, as `docker inspect` does. */
const ERROR_REPORT = /\berror\b|\bcannot\b|\bfailed\b/i;

function subcommandOf(deed: Deed): string {
  return wordsOf(deed).slice(0, 2).join(" ");
}

/** Chooses the fault that refuses each call. A command that uses exit code 1 as a normal result gets another code. */
export async function refusalsFor({ enter }: Stage): Promise<(deed: Deed) => Fate> {
  const agent = await enter();
  const promotion = agent.spec.promotion === undefined ? [] : (["promote", "monitor", "demote"] as const);
  const deeds: Deed[] = [];
  for (const verb of ["monitor", "start", "monitor", ...promotion, "stop", "stop", "start"] as const)
    deeds.push(...(await agent.call(verb)).call.deeds);
  if (agent.kill()) deeds.push(...(await agent.call("monitor")).call.deeds);
  const answers = deeds.filter(({ reply }) => reply?.code === 1 && !ERROR_REPORT.test(reply.stderr ?? ""));
  const answering = new Set(answers.map(subcommandOf));
  return (deed) => (channelOf(deed) === "command" && answering.has(subcommandOf(deed)) ? COMMAND_FAULT : "refuse");
}

/** Installed on every Linux machine. */
const BASE_PROGRAMS = new Set(
  `[ awk bash blkid cat cut df env find findmnt getent grep head hostname id ip kill ls lsblk mount mountpoint pgrep pidof ps readlink realpath
   runuser sed sh ss stat su sudo sysctl systemctl tail test timeout tr uname wc which`.split(/\s+/),
);
const BASE_FILES = /^\/(proc|sys|dev)\/|^\/etc\/(mtab|fstab|passwd|group|hosts|hostname|os-release|machine-id)$/;

function withoutFiles(deed: Deed): Fate {
  const isRead = /^fs\.(read|stat|list)/.test(deed.name);
  return isRead && !BASE_FILES.test(String(deed.args[0])) ? { instead: undefined } : undefined;
}

function withoutSoftware(deed: Deed): Fate {
  if (wordsOf(deed).length === 0 || BASE_PROGRAMS.has(programOf(deed))) return withoutFiles(deed);
  const message = `The program ${wordsOf(deed)[0]} is not installed on this node.`;
  if (deed.name === "shell") return undefined;
  return { error: new AgentError("not-installed", message, { systemCode: "ENOENT" }) };
}

/** The scheduler treats a probe with these codes as "not running, and cannot run here". */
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
    // Only the files are missing if they are on shared storage that another node has mounted.
    for (const fateOf of [withoutSoftware, withoutFiles]) {
      const agent = await enter();
      const options = { fate: (_at: number, deed: Deed) => fateOf(deed), isTrial: true };
      const { call, outcome } = await agent.call("monitor", options);
      const missing = call.deeds.findLast((deed) => fateOf(deed) !== undefined);
      if (missing === undefined || outcome.answer === "stopped" || isHarmless(outcome.error)) continue;
      const did =
        "error" in outcome ? `failed: ${saidBy(outcome.error)}` : `answered ${JSON.stringify(outcome.answer)}`;
      const seen = `on a node without ${missing.args[0]}, \`monitor\` ${did}`;
      throw new Broken("probes-without-software", seen, { trace: missing.trace, work: agent.work("monitor") });
    }
  },

  async "paused-is-not-stopped"(stage) {
    const usual = (await (await prepared(stage, "stop")).call("monitor")).call.deeds;
    for (const { program, running, states } of INTERMEDIATE_STATES) {
      const asked = usual.find((deed) => program.test(programOf(deed)));
      if (asked === undefined) continue;
      for (const state of states) {
        const agent = await prepared(stage, "stop");
        const fate = (_at: number, deed: Deed): Fate =>
          program.test(programOf(deed))
            ? { rewrite: (reply) => ({ ...reply, text: renamed(reply.text, running, state) }) }
            : undefined;
        if ((await agent.sees({ fate, isTrial: true })) !== "stopped") continue;
        const seen = `\`monitor\` answered "stopped" when \`${spellDeed(asked)}\` said "${state}"`;
        throw new Broken("paused-is-not-stopped", seen, { trace: asked.trace, work: agent.work("monitor") });
      }
    }
  },
} satisfies Partial<Record<AgentRule, Scenario>>;
