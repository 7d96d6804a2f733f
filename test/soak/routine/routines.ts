// The routine work of an administrator. Each routine leaves the cluster as it has found it, apart from where the web
// group runs.

import type { Random } from "../../../runtime/sim/random.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import { LINKS } from "../../lab/network.ts";
import { LATEST_RELEASE, releaseProgram } from "../../releases.ts";
import type { Operator } from "./operator.ts";
import { PLUGIN } from "./stack.ts";

export type Routine = (operator: Operator, random: Random) => Promise<void>;

const RESOURCES = ["", "db", "db-clone", "db-ip", "ping", "site", "web-disk", "web-ip", "web-marker", "web", "power"];

/** One resource or all, on one node or all. */
function probing(verb: string): Routine {
  return (operator, random) => {
    const where = random.chance(0.4) ? `--node ${random.pick(operator.nodes).name}` : "";
    return operator.run(random.pick(operator.nodes), `systole resource ${verb} ${random.pick(RESOURCES)} ${where}`);
  };
}

export const ROUTINES: Readonly<Record<string, Routine>> = {
  upgrade: (operator, random) => operator.upgrade(random.pick(operator.owners)),
  cleanup: probing("cleanup"),
  refresh: probing("refresh"),
  reload: (operator, random) =>
    operator.change(random.pick(operator.nodes), `systole resource update web --param revision=${operator.steps}`),
  async maintenance(operator, random) {
    // With remote nodes, `owner-maintenance` covers a single member.
    const isOneNode = random.chance(0.5) && operator.remotes === undefined;
    const where = isOneNode ? `--node ${random.pick(operator.nodes).name}` : "";
    await operator.change(random.pick(operator.nodes), `systole maintenance on ${where}`);
    const meanwhile = random.pick(["nothing", "cleanup", "upgrade"]);
    await ROUTINES[meanwhile]?.(operator, random);
    await operator.change(random.pick(operator.nodes), `systole maintenance off ${where}`);
  },
  async member(operator, random) {
    const addresses = LINKS.map((network) => `--address ${network}4`).join(" ");
    await operator.run(random.pick(operator.nodes), `systole member add n4 ${addresses}`);
    await operator.run(random.pick(operator.nodes), "systole member remove n4");
  },
  key: (operator, random) => operator.run(random.pick(operator.nodes), "systole key change"),
  plugin: (operator, random) =>
    operator.run(
      random.pick(operator.nodes),
      `sed -i 's/summary: .*/summary: "Version ${operator.steps}",/' ${PLUGIN}; systole plugin update ${PLUGIN} --yes`,
    ),
  config: (operator, random) =>
    operator.run(
      random.pick(operator.nodes),
      "systole config export > /srv/cluster.ts; systole config apply /srv/cluster.ts --yes --wait",
    ),
  backup: (operator, random) => operator.run(random.pick(operator.nodes), "systole backup /srv/backup --overwrite"),
  // These two do interrupt: their plans must name all that they touch, and the database must not notice.
  restart: (operator, random) =>
    operator.change(random.pick(operator.nodes), `systole resource restart ${random.pick(["web-ip", "web"])}`),
  async move(operator, random) {
    await operator.change(
      random.pick(operator.nodes),
      `systole resource move site ${random.pick(operator.remotes?.nodes ?? operator.nodes).name}`,
    );
    await operator.change(random.pick(operator.nodes), "systole resource clear site");
  },
};

/** Commands on a member that owns a remote node. Whatever their plans say, they may touch no service. */
function onOwner(commandsOf: (member: string, remote: string) => readonly string[]): Routine {
  return async (operator, random) => {
    const member = random.pick(operator.owners);
    const remote = random.pick(operator.remotes?.ownedBy(member) ?? []);
    for (const command of commandsOf(member.name, remote.name))
      await operator.run(member, `systole ${command} --yes --wait`);
  };
}

export const REMOTE_ROUTINES: Readonly<Record<string, Routine>> = {
  ...ROUTINES,
  "owner-maintenance": onOwner((member) => [`maintenance on --node ${member}`, `maintenance off --node ${member}`]),
  "owner-standby": onOwner((member) => [`standby ${member}`, `unstandby ${member}`]),
  "owner-move": onOwner((member, remote) => [
    `resource move ${remote} ${member === "n1" ? "n2" : "n1"}`,
    `resource clear ${remote}`,
  ]),
  "owner-stop": (operator, random) => operator.stopAndStart(random.pick(operator.owners), "systole stop"),
  daemon: (operator, random) => operator.upgradeDaemon(random.pick(operator.remotes?.nodes ?? [])),
};

/**
 * The first upgrade from the latest release, as docs/operate/upgrade.md describes it. The stack has its default
 * stickiness. While both releases run, the primary database loses its power: first on an old member, then on a new one.
 */
export async function upgradeFromRelease(operator: Operator, random: Random): Promise<void> {
  await operator.run(
    random.pick(operator.nodes),
    "systole cib query | systole cib verify -; systole cib query > /srv/cib.xml; systole simulate --xml-file /srv/cib.xml --run",
  );

  const members = random.shuffled(operator.nodes);
  for (const [index, node] of members.entries()) {
    await operator.upgrade(node);
    // With remote nodes, each step has its drill.
    const last = members.at(-1);
    if (operator.remotes !== undefined || last === undefined || node === last) continue;

    const [victim, program] = index === 0 ? [last, releaseProgram(LATEST_RELEASE)] : [node, PROGRAM];
    await operator.promote(victim);
    await operator.cutPower(victim, program);
  }

  for (const node of operator.remotes?.nodes ?? []) await operator.upgradeDaemon(node);
}
