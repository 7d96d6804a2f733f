// `npm run soak -- machines`: tests the Debian package on virtual machines that really boot, while a client writes
// continuously.

import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { textOption } from "../../bench/options.ts";
import { requires } from "../../lab/requires.ts";
import { Checks, type Scene } from "./checks.ts";
import { Cluster } from "./cluster.ts";
import { Lab, note, PROJECT } from "./lab.ts";
import { SCENARIOS } from "./scenarios.ts";
import { offerPackage, prepareBase, prepareImage, prepareRelease } from "./setup.ts";

const USAGE = `usage: npm run soak -- machines [--scenarios ${Object.keys(SCENARIOS)}] [--directory FOLDER] [--package FILE] [--keep]
  Disks are saved in the directory and used again. Without "install", scenarios resume from the disks that the last "install" has saved, with its build.
  --keep leaves the guests on, and ends at a scenario that breaks off; the next run without "install" continues with them.`;

const PROGRAMS = {
  "qemu-system-x86_64": "qemu-system-x86",
  "qemu-img": "qemu-utils",
  "dpkg-scanpackages": "dpkg-dev",
  mmdebstrap: "mmdebstrap",
  pacemakerd: "pacemaker",
  pcs: "pcs",
  sbd: "sbd",
  socat: "socat",
  ssh: "openssh-client",
};

type Name = keyof typeof SCENARIOS;

const isName = (name: string): name is Name => Object.hasOwn(SCENARIOS, name);

const installsBuild = (name: Name): boolean => ["install", "upgrade", "gfs2"].includes(name);

function refuse(reason: string): false {
  process.stderr.write(`${reason}\n`);
  return false;
}

/** Runs the scenarios. Returns true if they found no violation. */
export async function machines(options: readonly string[]): Promise<boolean> {
  const names = textOption(options, "scenarios")?.split(",") ?? Object.keys(SCENARIOS);
  if (!names.every(isName) || options.includes("--help")) return refuse(USAGE);
  const obstacle = requires("../shared/lab/machines", PROGRAMS);
  if (obstacle) return refuse(`The campaign cannot run: ${obstacle}.`);
  const lab = new Lab(resolve(textOption(options, "directory") ?? join(tmpdir(), "systole-machines")));
  const installs = names.some(installsBuild);
  const keepsGuests = options.includes("--keep");
  const cluster = new Cluster(lab);
  const checks = new Checks(cluster);
  const seconds: string[] = [];
  try {
    await prepareImage(lab);
    await prepareBase(cluster);
    if (names.includes("upgrade")) await prepareRelease(cluster);
    if (installs) await offerPackage(lab, "build", PROJECT, textOption(options, "package"));
    for (const name of names) {
      const startedMs = performance.now();
      const isComplete = await play(name, { cluster, checks });
      seconds.push(`${name} ${Math.round((performance.now() - startedMs) / 1000)} s`);
      if (!isComplete && keepsGuests) break;
      // The next scenario then resumes from saved disks.
      if (!isComplete) await lab.tool(["down"]);
    }
  } finally {
    if (!keepsGuests) await lab.tool(["down"]);
  }
  const { acknowledged, lost, onRoot } = checks.figures;
  const records = `${acknowledged} records acknowledged, ${lost} lost, ${onRoot} on a root file system`;
  process.stdout.write(
    `${seconds.join(", ")}; ${records}; ${checks.figures.checks} checks, ${checks.faults.length} faults\n`,
  );
  return checks.faults.length === 0;
}

/** Resolves with whether the scenario ran to completion. */
async function play(name: Name, scene: Scene): Promise<boolean> {
  const { cluster, checks } = scene;
  const faults = checks.faults.length;
  note(`--- ${name}`);
  let hasEnded = false;
  try {
    if (!installsBuild(name)) {
      if (await cluster.nodes[0].isOff()) await cluster.resume("installed");
      await cluster.settled();
    }
    await SCENARIOS[name](scene);
    hasEnded = true;
  } catch (error) {
    checks.expect(`${name} runs to its end`, false, String(error));
  }
  if (checks.faults.length > faults) await saveJournals(cluster, name);
  return hasEnded;
}

async function saveJournals(cluster: Cluster, name: Name): Promise<void> {
  await cluster.onBoth(async (node) => {
    const file = join(cluster.lab.directory, `${name}-${node.name}.log`);
    writeFileSync(file, await node.run("journalctl --no-hostname --priority=info").catch(String));
    note(`the journal of ${node.name} is in ${file}`);
  });
}
