// What `systole patch` does to the local machine: it runs the operator's command, and asks systemd for the reboot.

import { spawn, spawnSync } from "node:child_process";
import { usage } from "../../../client/errors.ts";
import { errorText, refused, systemCode } from "../../../os/errors.ts";
import { checkStart } from "../../../os/programs/find-program.ts";
import type { CliIo } from "../../io.ts";

const FINISH_UNIT = "systole-patch.service";
/** Longer than systemctl's own timeout for the bus. */
const SYSTEMCTL_TIMEOUT_MS = 60_000;

/** Checks beforehand that the program can be run. A typo must not drain a node and halt the patching of the others. */
export async function requireProgram({ env }: CliIo, program: string): Promise<void> {
  await checkStart({ program, directory: ".", path: env["PATH"] }).catch((error: unknown) => {
    throw usage(`The program "${program}" cannot be run: ${errorText(error)}. For a line of shell, use: sh -c 'LINE'.`);
  });
}

/**
 * Runs the operator's command. It is never killed, because a package manager would leave its work half done. The error
 * does not quote the command, because its text is replicated to all nodes.
 */
export function runCommand(
  { env }: CliIo,
  program: string,
  words: readonly string[],
  output: NodeJS.WriteStream,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (what: string): void => reject(refused("patch-failed", `The command ${what}.`));

    spawn(program, words, { env, stdio: ["inherit", output, "inherit"] })
      .once("error", (error) => fail(`could not be started (${systemCode(error)})`))
      .once("exit", (code, signal) => {
        if (code === 0) resolve();
        else fail(signal === null ? `exited with code ${code}` : `was terminated by ${signal}`);
      });
  });
}

function systemctl({ env }: CliIo, ...words: readonly string[]) {
  return spawnSync("systemctl", words, { env, encoding: "utf8", timeout: SYSTEMCTL_TIMEOUT_MS });
}

/** @throws SystoleError unless the node would start after a reboot, and its turn be finished */
export function requireReturn(io: CliIo): void {
  const refusal = (cause: string) =>
    refused("no-reboot", `Not patched: the turn would not end after a reboot. ${cause}`);

  const unit = systemctl(io, "show", "--property=LoadState,WantedBy", FINISH_UNIT);
  if (unit.status !== 0) throw refusal("--reboot needs systemd, which does not answer.");
  if (/^LoadState=(?!loaded$)|^WantedBy=$/m.test(unit.stdout))
    throw refusal(`Install ${FINISH_UNIT}, and the systole.service that starts it. See docs/operate/patch.md.`);
  if (systemctl(io, "is-enabled", "systole.service").status !== 0)
    throw refusal('Systole does not start at boot. Run "systemctl enable systole".');
}

export function reboot(io: CliIo): void {
  const { status, signal, error, stderr } = systemctl(io, "reboot");
  // The shutdown may terminate systemctl itself.
  if (status === 0 || (error === undefined && signal !== null)) return;
  throw refused("patch-failed", `"systemctl reboot" has failed: ${error?.message ?? stderr.trim()}`);
}
