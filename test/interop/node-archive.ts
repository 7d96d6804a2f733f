// Packs a program as the Node.js project packs a release, for SYSTOLE_NODE_ARCHIVES.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_MAJOR } from "../../runtime/packaging/node-archive.ts";
import { put } from "../../runtime/packaging/tree.ts";
import { runSync } from "../lab/command.ts";

/** Returns the path of the archive. The same program gives the same archive. */
export function writeNodeArchive(archives: string, arch: string, program: string): string {
  const name = `node-v${NODE_MAJOR}.0.0-linux-${arch}`;
  const archive = `${name}.tar.xz`;
  put(archives, `${name}/bin/node`, program, 0o755);
  put(archives, `${name}/LICENSE`, { text: "This archive is for a test.\n" });
  runSync(["tar", "--create", "--xz", "--sort=name", "--mtime=@0", "--file", archive, name], { cwd: archives });
  rmSync(join(archives, name), { recursive: true });

  writeFileSync(join(archives, "SHASUMS256.txt"), runSync(["sha256sum", archive], { cwd: archives }));
  return join(archives, archive);
}
