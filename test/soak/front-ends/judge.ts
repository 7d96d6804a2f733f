// Plays chapters of commands on a lab cluster, and judges each command by its exit code and its effect.

import assert from "node:assert/strict";
import { eventually } from "../../eventually.ts";
import { NODES, type Testbed } from "../../lab/testbed.ts";
import { type Chapter, type Step, settle } from "./checks.ts";

export interface Verdict {
  readonly command: string;
  /** Undefined if it worked. */
  readonly fault: string | undefined;
}

const FENCE_DEVICE = `<primitive id="fence" class="stonith" type="fence_lab"><instance_attributes id="fence-i">
<nvpair id="fence-hosts" name="pcmk_host_list" value="${NODES.join(" ")}"/><nvpair id="fence-reboot" name="pcmk_reboot_action" value="off"/>
</instance_attributes></primitive>`;

/** The commands keep their files here. */
const WORK = "/run/judge";

const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Adds the fence device, and saves the configuration from which each chapter starts. */
export async function prepareCluster(lab: Testbed): Promise<void> {
  // Corosync's package has this directory, but the lab hides it.
  if (lab.manager === "pacemaker") await lab.sh("n1", "mkdir /etc/corosync/uidgid.d");
  await lab.sh("n1", `cibadmin --create --scope resources --xml-text '${FENCE_DEVICE}'`);
  await lab.sh("n1", `cibadmin --query --scope configuration >${lab.directory}/start.xml`);
}

/** Leaves the cluster as it found it. `effectTimeoutMs`: how long an effect may lag. */
export async function* play(lab: Testbed, { steps }: Chapter, effectTimeoutMs?: number): AsyncGenerator<Verdict> {
  for (const step of steps) {
    const attempt = () => run(lab, step, effectTimeoutMs);
    const again = async (error: unknown) => {
      if (step.isQuery !== true) throw error;
      await settle(lab);
      await attempt();
    };
    const judged = async () => {
      await step.prepare?.(lab);
      await attempt().catch(again);
    };
    yield { command: step.command, fault: await judged().then(() => undefined, errorText) };
  }
  await lab.rejoin();
  await lab.sh("n1", `cibadmin --replace --force --scope configuration --xml-file ${lab.directory}/start.xml`);
  await settle(lab);
}

async function run(lab: Testbed, step: Step, timeoutMs: number | undefined): Promise<void> {
  const command = (lab.manager === "pacemaker" ? step.withoutSystemd : undefined) ?? step.command;
  const startedEpochMs = Date.now();
  const { code, out, err } = await lab.attempt(step.on ?? "n1", `mkdir -p ${WORK}; cd ${WORK}\n${command}`);
  const seen = { lab, output: `${out}${err}`, startedEpochMs };
  try {
    assert.ok((code !== 0) === (step.fails === true), `exit code ${code}`);
    for (const check of step.checks) {
      const holds = async () => {
        await check.assert(seen);
        return true;
      };
      await (check.mayLag ? eventually(holds, "the effect", timeoutMs === undefined ? {} : { timeoutMs }) : holds());
    }
  } catch (error) {
    throw new Error(`${errorText(error)}\nOutput:\n${seen.output}`, { cause: error });
  }
}
