// Measures `status` for many sites, in namespaces of its own: see sites-inside.ts.

import { fileURLToPath } from "node:url";
import { runInNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { SSH } from "../lab/sites.ts";

export async function benchSites(options: readonly string[]): Promise<void> {
  const lacking = requires("namespaces", { ...SSH, openssl: "openssl" });
  if (lacking) return void process.stdout.write(`skipped, ${lacking}\n`);
  process.exitCode = await runInNamespaces(fileURLToPath(new URL("./sites-inside.ts", import.meta.url)), options);
}
