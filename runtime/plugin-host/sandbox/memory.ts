// Reads a guest's private memory from /proc. Under bubblewrap, the guest is a grandchild.

import { procText } from "../../os/processes/proc.ts";

const PAGE_BYTES = 4_096;
const MAXIMUM_GENERATIONS = 4;

export function processTree(pid: number, generations = MAXIMUM_GENERATIONS): number[] {
  const children = generations === 0 ? "" : (procText(`${pid}/task/${pid}/children`) ?? "");
  const pids = children.split(" ").filter((child) => child !== "");
  return [pid, ...pids.flatMap((child) => processTree(Number(child), generations - 1))];
}

/** Resident bytes that are not file-backed. 0 for exited processes, and without /proc. */
export function privateBytes(pids: readonly number[]): number {
  let pages = 0;
  for (const pid of pids) {
    const [, resident = "0", shared = "0"] = procText(`${pid}/statm`)?.split(" ") ?? [];
    pages += Number(resident) - Number(shared);
  }
  return pages * PAGE_BYTES;
}
