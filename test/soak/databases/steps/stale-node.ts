// The step in which the administrator recovers the cluster from a node that has missed writes, as in
// docs/operate/recovery.md.

import { eventually } from "../../../eventually.ts";
import { type Administrator, REACTION_MS } from "../administrator.ts";
import { adviceIn } from "../advice.ts";

/** A fence and two monitor intervals. A primary that needs a replica acknowledges nothing. */
const ALONE_MS = 30_000;

/** Resolves with the command that the status advises; undefined if the copy was promoted without it. */
async function awaitAdvice({ site, replica }: Administrator): Promise<string | undefined> {
  const status = async () => (await site.rig.operate("systole status")).out;
  const outcome = async () => {
    if ((await site.rig.roleOf(replica)) === "primary") return { command: undefined };
    const [command] = adviceIn(await status()).acceptances;
    return command !== undefined && { command };
  };

  const options = { timeoutMs: REACTION_MS, state: status };
  return (await eventually(outcome, "the status advises accept-loss", options)).command;
}

export async function recoverFromStaleNode(administrator: Administrator, acceptsLoss: boolean): Promise<void> {
  const { replica: stale } = administrator;
  const { journal } = administrator.site.rig;
  const lost = administrator.others(stale);

  await administrator.powerOff(stale);
  if (!(await administrator.awaitWrites(ALONE_MS))) journal.note("the primary acknowledges nothing without it");
  await administrator.powerOff(...lost);
  await administrator.powerOn(stale);

  for (const { node } of lost) await administrator.command(`systole fence confirm ${node.name} --yes`);
  await administrator.command("systole cib recover --accept-loss");

  const command = await awaitAdvice(administrator);
  if (command === undefined) journal.finding("the stale copy was promoted without accept-loss");
  else if (acceptsLoss) await administrator.command(`${command} --yes`);

  if (command === undefined || acceptsLoss) await administrator.awaitWrites(ALONE_MS);
  await administrator.powerOn(...lost);
}
