// The step in which a blackout tears the append-only files of the Redis replicas.

import type { Administrator } from "../administrator.ts";
import { REDIS } from "../database.ts";

/** ext4 leaves zeros where a file's size has reached the disk, and its last bytes have not. */
const TEAR = `for file in ${REDIS.disk}/appendonlydir/*.incr.aof; do test ! -e "$file" || truncate -s +200 "$file"; done`;

export async function tearAppendOnlyFiles(administrator: Administrator): Promise<void> {
  const { machines } = administrator.site.rig;

  await administrator.powerOff(...machines);
  for (const replica of administrator.others(administrator.primary))
    await administrator.run(replica, "tear the append-only file", TEAR);
  await administrator.powerOn(...machines);
}
