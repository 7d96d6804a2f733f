// A site of three machines that follows the manual's recipes for PostgreSQL and nginx.

import { followRecipe } from "./recipes.ts";
import type { Site } from "./site.ts";
import { joinToken, PATIENT } from "./walkthrough.ts";

const INIT = `systole cluster init shop --address 192.0.2.1 ${PATIENT} --set 'alertFolders=["/usr/local/bin"]'`;
const FENCING = `systole fence-device create plugs shelly --param "addresses=192.0.2.41 192.0.2.42 192.0.2.43" \\
  --param password=my-plug-password --param "pcmk_host_map=n1:192.0.2.41;n2:192.0.2.42;n3:192.0.2.43"`;

export async function buildThreeNodeSite({ cluster, sh }: Site): Promise<void> {
  const token = joinToken(await sh("n1", INIT));
  for (const id of [2, 3]) await sh(`n${id}`, `systole cluster join ${token} --address 192.0.2.${id}`);
  await sh("n1", FENCING);

  const onSite = (script: string) => `unset SYSTOLE_SOCKET; export SYSTEMCTL_SKIP_SYSV=1\n${script}`;
  await followRecipe(cluster, "docs/reference/agents/postgresql.md", onSite);
  await followRecipe(cluster, "docs/reference/agents/nginx.md", (script) => onSite(script).replace(".10/24", ".11/24"));
}
