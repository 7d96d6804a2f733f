// Systole as docs/reference/agents/postgresql.md sets it up, with all defaults.

import assert from "node:assert/strict";
import type { Scope } from "../../scope.ts";
import { POSTGRESQL, VIRTUAL_IP } from "../../soak/databases/database.ts";
import { Rig } from "../../soak/databases/rig.ts";
import type { Contender } from "./contender.ts";

export async function startSystole(scope: Scope): Promise<Contender> {
  const rig = await Rig.create(scope, POSTGRESQL, { note: () => {}, finding: (text) => console.error(text) });
  await rig.install();
  const { cluster } = rig;
  return {
    cluster,
    addresses: [VIRTUAL_IP],
    async primaryIfWhole() {
      const { out } = await rig.operate("systole status");
      const name = /Promoted (n\d); Unpromoted n\d n\d/.exec(out)?.[1];
      return name !== undefined && out.includes("replicas in sync 2") ? cluster.node(name) : undefined;
    },
    async whileOff(node, meanwhile) {
      const machine = rig.machines.find((one) => one.node === node);
      assert.ok(machine);
      await machine.whileOff(meanwhile);
    },
    async switchOver(from) {
      const to = cluster.nodes.find((node) => node !== from)?.name;
      await cluster.sh(from, `systole resource move db-clone ${to} --promoted --yes`);
      await cluster.sh(from, "systole resource clear db-clone --yes");
    },
  };
}
