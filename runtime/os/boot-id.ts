// Names this boot of this machine, so that the cluster knows that nothing of before it can run any more.

import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";

/** Where containers are known by; the machine below them goes on when they are started again, perhaps another one. */
const SIGNS_OF_A_CONTAINER = ["/.dockerenv", "/run/.containerenv", "/run/systemd/container"];

/** MACHINE.BOOT; undefined where that cannot be told for certain: in a container, and where there is no Linux. */
export function bootOfThisMachine(root = ""): string | undefined {
  if (SIGNS_OF_A_CONTAINER.some((path) => existsSync(`${root}${path}`))) return undefined;
  const machine = textOf(`${root}/etc/machine-id`);
  const boot = textOf(`${root}/proc/sys/kernel/random/boot_id`);
  if (!/^[0-9a-f]{32}$/.test(machine) || boot === "") return undefined;
  // machine-id(5): not to be shown to others as it is.
  return `${createHash("sha256").update(`systole ${machine}`).digest("hex").slice(0, 16)}.${boot}`;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8").trim();
  } catch {
    return "";
  }
}
