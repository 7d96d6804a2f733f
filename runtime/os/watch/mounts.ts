// The machine's mount points. Source: proc_pid_mounts(5).

import { mountPoints } from "../files/mounts.ts";
import { openForReading, watchEdges } from "./descriptors.ts";
import { source } from "./source.ts";

export const watchMounts = source({
  open: (wake) => watchEdges(openForReading("/proc/self/mountinfo"), wake),
  read: mountPoints,
  delayMs: 20,
});
