// Starts many dummies at once under a real three-node Corosync and Pacemaker cluster.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";

const POLL_MS = 500;

/** Elements for <resources>. */
export function dummies(count: number, provider: string, type: string): string {
  const one = (id: string) =>
    `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}"><operations><op id="${id}-m" name="monitor" interval="10s" timeout="60s"/></operations></primitive>`;
  return Array.from({ length: count }, (_, at) => one(`r${at}`)).join("");
}

/**
 * How many run after what time, or what this machine lacks. Counts their state files, which puts no load on Pacemaker.
 */
export async function startUnderPacemaker(
  resources: number,
  limitMs: number,
): Promise<{ readonly running: number; readonly seconds: number } | string> {
  const lacking = requires(...COROSYNC, { pacemakerd: "pacemaker" });
  if (lacking) return lacking;
  const lab = new CorosyncRing(3);
  try {
    const shell = (node: string, script: string) => lab.run("exec", node, "sh", "-c", script);
    shell("n1", "for i in $(seq 120); do crm_mon -1 | grep -q 'Online: . n1 n2 n3' && exit; sleep 1; done; exit 1");
    shell("n1", "crm_attribute --type crm_config --name stonith-enabled --update false");
    const file = join(lab.directory, "resources.xml");
    writeFileSync(file, `<resources>${dummies(resources, "pacemaker", "Dummy")}</resources>`);
    const beganMs = performance.now();
    lab.run("exec", "n1", "cibadmin", "--replace", "--scope", "resources", "--xml-file", file);
    let running = 0;
    while (running < resources && performance.now() - beganMs < limitMs) {
      await wait(POLL_MS);
      const counts = ["n1", "n2", "n3"].map((node) => Number(shell(node, "find /run -name 'Dummy-*.state' | wc -l")));
      running = counts.reduce((sum, count) => sum + count);
    }
    return { running, seconds: (performance.now() - beganMs) / 1_000 };
  } finally {
    lab.remove();
  }
}
